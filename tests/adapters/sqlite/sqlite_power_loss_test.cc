// SPDX-License-Identifier: Apache-2.0
//
// What is told survives a loss of power: of every file no more is left than
// what had been synced.

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/sqlite/sqlite_fixture.h"
#include "tests/adapters/sqlite/sync_recorder.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/sqlite/sqlite_lock_backend.h"
#include "trivet/adapters/sqlite/sqlite_versioned_store.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace sqlite_power_loss_test {
namespace {

constexpr absl::Duration kTtl = absl::Seconds(10);

TEST(SqlitePowerLoss, ATokenThatWasGivenOutIsNeverGivenOutAgain) {
  SyncRecorder disk;
  TempDir before;
  TempDir after;
  Machine machine;
  const LeaseKey a = {"job", "lease a", ""};
  const auto backend = OpenOn(machine, before.Sub("locks.db"), "boot 1");
  for (uint64_t i = 1; i <= 3; ++i) {
    EXPECT_EQ(TokenOf(Acquire(backend.get(), a, kTtl)), i);
    EXPECT_EQ(TokenOf(Renew(backend.get(), a, kTtl)), i);
    if (i < 3) {
      EXPECT_TRUE(*Release(backend.get(), a));
    }
  }
  disk.LosePower(after);
  const auto restarted = OpenOn(machine, after.Sub("locks.db"), "boot 2");
  const LeaseKey b = {"job", "lease b", ""};
  EXPECT_EQ(TokenOf(Acquire(restarted.get(), b, kTtl)), 0U);
  machine.AdvanceBy(kTtl);
  EXPECT_EQ(TokenOf(Acquire(restarted.get(), b, kTtl)), 4U);
}

TEST(SqlitePowerLoss, OnlyGrantsWaitForTheDisk) {
  SyncRecorder disk;
  TempDir folder;
  Machine machine;
  const LeaseKey a = {"job", "lease a", ""};
  const auto backend = OpenOn(machine, folder.Sub("locks.db"));
  const int before = disk.syncs();
  EXPECT_EQ(TokenOf(Acquire(backend.get(), a, kTtl)), 1U);
  const int granted = disk.syncs();
  EXPECT_GT(granted, before);
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(TokenOf(Renew(backend.get(), a, kTtl)), 1U);
  }
  EXPECT_TRUE(*Release(backend.get(), a));
  EXPECT_EQ(disk.syncs(), granted);
}

TEST(SqlitePowerLoss, WhatARegisterWasToldToHoldItHolds) {
  SyncRecorder disk;
  TempDir before;
  TempDir after;
  const auto store = *SqliteVersionedStore::Open(before.Sub("registers.db"));
  Awaiter<absl::StatusOr<uint64_t>> written;
  store->CompareAndSet("x", 0, "value", written.Done());
  ASSERT_EQ(*written.Wait(), 1U);
  disk.LosePower(after);
  const auto restarted = *SqliteVersionedStore::Open(after.Sub("registers.db"));
  Awaiter<absl::StatusOr<VersionedValue>> read;
  restarted->Get("x", read.Done());
  EXPECT_EQ(read.Wait()->value, "value");
}

}  // namespace
}  // namespace sqlite_power_loss_test
}  // namespace trivet
