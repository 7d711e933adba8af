// SPDX-License-Identifier: Apache-2.0
//
// An administrator restores trivet_tally while trivet is about to write it.

#include <future>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/audit/markers.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/roles/servers/service.h"
#include "tests/support/real_time.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace losses_test {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ::trivet::internal::ResourceAccess;

constexpr char kRestoreShop[] =
    "BEGIN; INSERT INTO trivet_tally VALUES ('east', 'shop#1', 1, 6, 5, 77, 1, "
    "'')";
constexpr char kOriginOfShop[] =
    "SELECT origin_epoch FROM trivet_tally WHERE coordinator = 'shop#1'";

class TallyRestoreTest : public Service {
 protected:
  void StartAndCount() {
    StartAll();
    AwaitCount("1");
  }

  void AwaitCount(const std::string& count) {
    Eventually(
        [&] { return InEast("SELECT commits FROM trivet_tally") == count; });
  }

  void CommitOnceItBlocks(Session* dba) {
    const std::string blocked = absl::StrCat(
        "SELECT count(*) FROM pg_stat_activity WHERE ",
        dba->Run("SELECT pg_backend_pid()"), " = ANY (pg_blocking_pids(pid))");
    Eventually([&] { return InEast(blocked) != "0"; });
    EXPECT_EQ(dba->Run("COMMIT"), "");
  }
};

TEST_F(TallyRestoreTest, AnAuditDoesNotOverwriteATallyThatIsBeingRestored) {
  StartAndCount();
  ASSERT_EQ(InEast(Save(data_tables)), "");
  Session dba(Url("east"));
  ASSERT_EQ(dba.Run("BEGIN; SELECT commits FROM trivet_tally FOR UPDATE"), "1");
  ASSERT_EQ(Pay("a"), absl::OkStatus());
  AwaitQuiet();
  // The first audit that waits for the row may have a statement from before the
  // acknowledgement. The one after it has not.
  const std::string waiting =
      "FROM pg_stat_activity WHERE datname = 'east' AND wait_event_type = "
      "'Lock' AND xact_start IS NOT NULL";
  std::string first;
  Eventually([&] {
    first =
        InEast("SELECT CASE WHEN pg_cancel_backend(pid) THEN xact_start END " +
               waiting);
    return !first.empty();
  });
  Eventually([&] {
    return InEast(absl::StrCat("SELECT count(*) ", waiting,
                               " AND xact_start > '", first, "'")) == "1";
  });
  ASSERT_EQ(dba.Run(Restore(data_tables).substr(sizeof("BEGIN"))), "");
  EXPECT_THAT(LossOf(*roles["east"]), HasSubstr("lacks 1 of the commits"));
}

TEST_F(TallyRestoreTest, AFindingDoesNotOverwriteATallyThatIsBeingRestored) {
  StartAndCount();
  roles.erase("east");
  auto& east = *data["east"];
  ASSERT_EQ(ResourceAccess::FenceWithMarkers(&east, "east", 100, {}),
            absl::OkStatus());
  Session dba(Url("east"));
  ASSERT_EQ(dba.Run("BEGIN; LOCK trivet_marker"), "");
  AuditRequest request;
  request.last_commit = TxnNumber{1, 9};
  std::promise<absl::StatusOr<AuditResult>> audited;
  auto result = audited.get_future();
  ResourceAccess::MarkersOf(&east)->Audit(
      InEast("SELECT coordinator FROM trivet_tally"), request,
      [&](const auto& found) { audited.set_value(found); });
  // The audit has read the tally when it waits for the markers.
  Eventually([&] {
    return InEast(
               "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = "
               "'Lock' AND query NOT LIKE '%DELETE%'") != "0";
  });
  EXPECT_EQ(dba.Run("UPDATE trivet_tally SET commits = 0; COMMIT"), "");
  EXPECT_THAT(result.get().value().finding, HasSubstr("/1.9"));
  EXPECT_EQ(InEast("SELECT commits FROM trivet_tally"), "0");
}

TEST_F(TallyRestoreTest, AWaiverDoesNotOverwriteATallyThatIsBeingRestored) {
  StartAndCount();
  roles.erase("east");
  auto& east = *data["east"];
  ASSERT_EQ(ResourceAccess::FenceWithMarkers(&east, "east", 100, {}),
            absl::OkStatus());
  Session dba(Url("east"));
  ASSERT_EQ(dba.Run("BEGIN; UPDATE trivet_tally SET origin_epoch = 77"), "");
  AuditRequest request;
  request.waive_below = TxnNumber{1, 9};
  Awaiter<absl::StatusOr<AuditResult>> audited;
  ResourceAccess::MarkersOf(&east)->Audit(
      InEast("SELECT coordinator FROM trivet_tally"), request, audited.Done());
  CommitOnceItBlocks(&dba);
  EXPECT_EQ(audited.Wait().status(), absl::OkStatus());
  EXPECT_EQ(
      InEast("SELECT origin_epoch FROM trivet_tally WHERE commits IS NULL"),
      "77");
}

TEST_F(TallyRestoreTest, AFirstAuditDoesNotOverwriteARestoredTally) {
  StartAndCount();
  roles.erase("east");
  auto& east = *data["east"];
  ASSERT_EQ(ResourceAccess::FenceWithMarkers(&east, "east", 100, {}),
            absl::OkStatus());
  Session dba(Url("east"));
  ASSERT_EQ(dba.Run(kRestoreShop), "");
  AuditRequest request;
  request.horizon = request.advance_to = TxnNumber{1, 9};
  Awaiter<absl::StatusOr<AuditResult>> first;
  ResourceAccess::MarkersOf(&east)->Audit("shop#1", request, first.Done());
  CommitOnceItBlocks(&dba);
  EXPECT_THAT(first.Wait().status().ToString(),
              ContainsRegex("UNAVAILABLE.*shop#1.*try again"));
  Awaiter<absl::StatusOr<AuditResult>> second;
  ResourceAccess::MarkersOf(&east)->Audit("shop#1", request, second.Done());
  EXPECT_EQ(second.Wait().status(), absl::OkStatus());
  EXPECT_EQ(InEast(kOriginOfShop), "77");
}

TEST_F(TallyRestoreTest, ANewTermDoesNotOverwriteARestoredTally) {
  StartAndCount();
  roles.erase("east");
  auto& east = *data["east"];
  ASSERT_EQ(east.Fence("east", 100), absl::OkStatus());
  Session dba(Url("east"));
  ASSERT_EQ(dba.Run(kRestoreShop), "");
  const auto begin_term = [&] {
    return ResourceAccess::FenceWithMarkers(&east, "east", 101,
                                            {TxnId{"shop#1", {1, 9}}});
  };
  std::future<absl::Status> first = std::async(std::launch::async, begin_term);
  CommitOnceItBlocks(&dba);
  EXPECT_THAT(first.get().ToString(),
              ContainsRegex("UNAVAILABLE.*shop#1.*try again"));
  EXPECT_EQ(begin_term(), absl::OkStatus());
  EXPECT_EQ(InEast(kOriginOfShop), "77");
}

TEST_F(TallyRestoreTest, AnAcceptanceDoesNotHideALargerLoss) {
  StartAndCount();
  ASSERT_EQ(Pay("a"), absl::OkStatus());
  AwaitCount("2");
  AwaitQuiet();
  roles.erase("east");
  ASSERT_EQ(InEast("UPDATE trivet_tally SET commits = 1"), "");
  Session dba(Url("east"));
  ASSERT_EQ(dba.Run("BEGIN; UPDATE trivet_tally SET commits = 0"), "");
  std::future<std::string> first =
      std::async(std::launch::async, [&] { return Accept(); });
  CommitOnceItBlocks(&dba);
  EXPECT_THAT(first.get(), HasSubstr("changed"));
  EXPECT_THAT(Accept(), ContainsRegex("accepted: .*lacks 2 of the commits"));
}

}  // namespace
}  // namespace losses_test
}  // namespace trivet
