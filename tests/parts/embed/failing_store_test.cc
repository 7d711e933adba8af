// SPDX-License-Identifier: Apache-2.0
//
// What the supervisor of a Host or Storage sees of a failing store.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/embed/hosts.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/embed/storage.h"

namespace trivet::embed {
namespace failing_store_test {
namespace {

using ::testing::HasSubstr;

struct HostStoreTest : ::testing::Test, Hosts {
  void SetUp() override { ASSERT_EQ(Open("a"), absl::OkStatus()); }

  TestStore& disk() { return store("a"); }
  std::string Health() { return (*this)["a"].Health().ToString(); }
  absl::Duration FailedFor() { return (*this)["a"].Status().store_failed_for; }

  void AwaitHealth(const std::string& text) {
    RunUntil([&] { return absl::StrContains(Health(), text); });
  }
};

TEST_F(HostStoreTest, TheFailureTimeSpansAllTriesAndEndsWithASuccess) {
  EXPECT_EQ(FailedFor(), absl::ZeroDuration());
  disk().Set(TestStore::kLosesWrite);
  const auto pending = Start("a", "k", {{"a", "x 1"}});
  // The tries are at most a second apart.
  RunUntil([&] { return FailedFor() > absl::Milliseconds(1500); });
  disk().Set(TestStore::kNone);
  EXPECT_EQ(Finish(pending), "1;");
  EXPECT_EQ(FailedFor(), absl::ZeroDuration());
}

TEST_F(HostStoreTest, ASlowWriteIsNoFailure) {
  disk().Set(TestStore::kStalls);
  const size_t syncs = disk().syncs;
  const auto pending = Start("a", "k", {{"a", "x 1"}});
  RunUntil([&] { return disk().syncs > syncs || Health() != "OK"; });
  EXPECT_EQ(FailedFor(), absl::ZeroDuration());
  disk().Set(TestStore::kNone);
  EXPECT_EQ(Finish(pending), "1;");
}

TEST_F(HostStoreTest, AStoreThatCannotReadAtAllIsFailing) {
  disk().fails_gets = true;
  EXPECT_THAT(Read("a", "x"), HasSubstr("bad sector"));
  RunUntil([&] { return FailedFor() > absl::ZeroDuration(); });
  disk().fails_gets = false;
  AwaitHealth("OK");
  EXPECT_EQ(FailedFor(), absl::ZeroDuration());
}

TEST_F(HostStoreTest, AnotherFailedReadDoesNotHideAnUnreadableRow) {
  disk().SetUnreadable("secret");
  EXPECT_THAT(Read("a", "secret"), HasSubstr("bad sector"));
  disk().fails_gets = true;
  EXPECT_THAT(Read("a", "other"), HasSubstr("bad sector"));
  disk().fails_gets = false;
  RunUntil([&] {
    return absl::StrContains(Health(), "\"secret\"") &&
           FailedFor() == absl::ZeroDuration() &&
           absl::StrContains(warnings.Text(), "embed.store_unreadable");
  });
  EXPECT_THAT(warnings.Text(), ::testing::Not(HasSubstr("secret")));
  EXPECT_EQ(Hosts::Run("a", "k", {{"a", "other 1"}}), "1;");
  disk().SetUnreadable("");
  AwaitHealth("OK");
}

TEST_F(HostStoreTest, AnIdleNodeReportsKnownDamageAndKeepsServing) {
  disk().is_damaged = true;
  AwaitHealth("a bad block");
  RunUntil([&] { return absl::StrContains(warnings.Text(), "a bad block"); });
  EXPECT_EQ(Hosts::Run("a", "k", {{"a", "x 1"}}), "1;");
  EXPECT_THAT(Health(), HasSubstr("a bad block"));
  EXPECT_EQ(FailedFor(), absl::ZeroDuration());
  disk().is_damaged = false;
  AwaitHealth("OK");
}

TEST_F(HostStoreTest, E6_AnIdleNodeReportsAMountUntilItIsOpenedAgain) {
  disk().mounted_at_sync = 0;
  AwaitHealth("another volume");
  const size_t syncs = disk().syncs;
  disk().mounted_at_sync = SIZE_MAX;
  RunUntil([&] { return FailedFor() > absl::Milliseconds(1500); });
  EXPECT_THAT(Read("a", "x"), HasSubstr("another volume"));
  EXPECT_THAT(warnings.Text(), HasSubstr("restart the node"));
  Close("a");
  EXPECT_EQ(disk().syncs, syncs);
  ASSERT_EQ(Open("a"), absl::OkStatus());
  EXPECT_EQ(Hosts::Run("a", "k", {{"a", "x 1"}}), "1;");
}

struct StorageStoreTest : ::testing::Test {
  std::string Transact(const LocalWork& work) {
    return TextOf(storage->Transact(work, kPatience));
  }

  // Mounts another volume while the work runs.
  std::string TransactDuringMount(const std::string& work) {
    return Transact([this, work](Rows& rows) {
      store.mounted_at_sync = 0;
      return AddToRows(rows, work);
    });
  }

  Warnings warnings;
  TestStore store;
  const std::unique_ptr<Storage> storage =
      Storage::Open(&store, {absl::Hours(1), warnings.log()}).value();
};

TEST_F(StorageStoreTest, E6_AReadDuringAMountIsNotReported) {
  EXPECT_THAT(TransactDuringMount("x 0"), HasSubstr("another volume"));
}

TEST_F(StorageStoreTest, E6_NothingIsWrittenAfterAMount) {
  const size_t syncs = store.syncs;
  EXPECT_THAT(TransactDuringMount("x 1"), HasSubstr("another volume"));
  EXPECT_EQ(store.syncs, syncs);
}

TEST_F(StorageStoreTest, E6_AWriteDuringAMountIsNotConfirmed) {
  store.mounted_at_sync = store.syncs + 1;
  EXPECT_THAT(Transact(Locally("x 1")), HasSubstr("another volume"));
}

TEST_F(StorageStoreTest, E6_OpenWritesNothingAfterAMount) {
  TestStore hidden;
  hidden.mounted_at_sync = 0;
  EXPECT_THAT(Storage::Open(&hidden, {absl::Hours(1), warnings.log()})
                  .status()
                  .ToString(),
              HasSubstr("CheckStoreMedium failed"));
  EXPECT_EQ(hidden.syncs, 0U);
}

TEST_F(StorageStoreTest, AnUnreadableRowStaysInHealthUntilItCanBeRead) {
  store.SetUnreadable("x");
  EXPECT_THAT(Transact(Locally("x 0")), HasSubstr("bad sector"));
  EXPECT_TRUE(Eventually([&] { return !storage->Health().ok(); }));
  store.SetUnreadable("");
  EXPECT_TRUE(Eventually([&] { return storage->Health().ok(); }));
}

}  // namespace
}  // namespace failing_store_test
}  // namespace trivet::embed
