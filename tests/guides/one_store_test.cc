// SPDX-License-Identifier: Apache-2.0
//
// The guide's program that links trivet::locks and no store but SQLite.

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/sqlite/sqlite_lock_backend.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace one_store_test {
namespace {

absl::Status RunReport(const std::string& path, Locks::Work work) {
  // [open]
  auto backend = trivet::SqliteLockBackend::Open(path);
  if (!backend.ok()) return backend.status();
  const auto locks = trivet::Locks::Open(*std::move(backend));
  if (!locks.ok()) return locks.status();
  // [/open]
  return (*locks)->RunLocked("report", absl::Seconds(30), work);
}

TEST(OneStoreTest, RunsWorkUnderALockWithoutTheOtherStores) {
  const TempDir folder;
  const auto work = [](const HeldLock&) { return absl::AbortedError("ran"); };
  EXPECT_EQ(RunReport(folder.Sub("locks.db"), work), absl::AbortedError("ran"));
}

}  // namespace
}  // namespace one_store_test
}  // namespace trivet
