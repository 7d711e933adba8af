// SPDX-License-Identifier: Apache-2.0
//
// A service whose stores go back in time.

#include <chrono>
#include <future>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/audit/markers.h"
#include "tests/cli/txn/txn_tool.h"
#include "tests/parts/roles/account.h"
#include "tests/parts/roles/servers/service.h"
#include "tests/support/commit_matchers.h"
#include "tests/support/memory_log_store.h"
#include "tests/support/real_time.h"
#include "tests/support/resource_calls.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/repair.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace losses_test {
namespace {

using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;

INSTANTIATE_TEST_SUITE_P(IsSqlite, ServiceLossTest, ::testing::Bool());

TEST_P(ServiceLossTest, ABranchThatIsGoneStopsItsParticipantUntilAccepted) {
  StartAll();
  const std::string id = CommitWithoutEast();
  EXPECT_EQ(InEast(is_sqlite ? "DELETE FROM trivet_branch"
                             : "ROLLBACK PREPARED '" +
                                   InEast("SELECT gid FROM pg_prepared_xacts "
                                          "WHERE database = 'east'") +
                                   "'"),
            "");
  EXPECT_THAT(LossOf(Start("east")),
              AllOf(HasSubstr(id), HasSubstr("trivet txn accept")));
  EXPECT_THAT(LossOf(Start("east")), HasSubstr(id));
  EXPECT_THAT(TxnTool({Sources()}),
              AllOf(ContainsRegex("loss: .*east.*prepared branch of 1 commit"),
                    ContainsRegex("east +gone from its database"),
                    HasSubstr("1 for `trivet txn accept`")));
  EXPECT_THAT(Accept(),
              ContainsRegex("accepted: .*repair by hand: .*split -1"));
  EXPECT_THAT(Accept(), HasSubstr("show no loss"));
  EXPECT_THAT(TxnTool({Sources(), id}),
              ContainsRegex("east +lost, and accepted"));
  Start("east");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
  AwaitQuiet();
  EXPECT_EQ(InEast("SELECT count(*) FROM entry"), "2");
}

TEST_P(ServiceLossTest, TheFunctionsReachTheMarkersThroughTheResource) {
  StartAll();
  const std::string id = CommitWithoutEast();
  EXPECT_EQ(InEast(is_sqlite ? "DELETE FROM trivet_branch"
                             : "ROLLBACK PREPARED '" +
                                   InEast("SELECT gid FROM pg_prepared_xacts "
                                          "WHERE database = 'east'") +
                                   "'"),
            "");
  EXPECT_THAT(LossOf(Start("east")), HasSubstr("AcceptLoss"));
  roles.erase("east");
  EXPECT_TRUE(internal::ResourceAccess::AnnouncesMarkers(
      data["east"]->Identify("east").value()));
  MemoryLogStore own_log;
  EXPECT_THAT(
      AcceptLoss({{"east", &own_log, data["east"].get()}}).value().losses,
      ::testing::Contains(HasSubstr(id)));
  EXPECT_THAT(TxnTool({Sources(), id}),
              ContainsRegex("east +lost, and accepted"));
  Start("east");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

TEST_P(ServiceLossTest, DataThatGoesBackDuringATermStopsItsParticipant) {
  StartAll();
  ASSERT_EQ(InEast(Save(data_tables)), "");
  for (const char* const key : {"a", "b", "c"})
    ASSERT_EQ(Pay(key), absl::OkStatus());
  // An audit from before the last acknowledgement lists that commit by its id.
  Eventually([&] { return InEast("SELECT commits FROM trivet_tally") == "4"; });
  ASSERT_EQ(InEast(Restore(data_tables)), "");
  EXPECT_THAT(LossOf(*roles["east"]), HasSubstr("lacks 3 of the commits"));
  bank.reset();
  EXPECT_THAT(LossOf(Start("east")), HasSubstr("lacks 3 of the commits"));
  // It does not serve for a moment, even after a term without markers.
  roles.erase("east");
  ASSERT_EQ(data["east"]->Fence(
                "east", data["east"]->Identify("east").value().epoch + 1),
            absl::OkStatus());
  EXPECT_THAT(internal::ResourceAccess::FenceWithMarkers(data["east"].get(),
                                                         "east", 100, {})
                  .ToString(),
              ContainsRegex("DATA_LOSS.*lacks 3 of the commits"));
  StartBank();
  EXPECT_THAT(Accept(), HasSubstr("lacks 3 of the commits"));
  Start("east");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
  EXPECT_TRUE(absl::IsAlreadyExists(Pay("a")));
}

TEST_P(ServiceLossTest, DataOfAnEarlierTermNeedsOneAcceptance) {
  StartAll();
  ASSERT_EQ(InEast(Save(data_tables)), "");
  Start("east");
  ASSERT_EQ(Pay("a"), absl::OkStatus());
  AwaitQuiet();
  roles.erase("east");
  ASSERT_EQ(InEast(Restore(data_tables)), "");
  EXPECT_THAT(LossOf(Start("east")), HasSubstr("backup or a clone"));
  EXPECT_THAT(Accept(),
              AllOf(ContainsRegex("accepted: .*backup or a clone"),
                    ContainsRegex("accepted: .*lacks 1 of the commits")));
  bank.reset();  // East checks its last commit instead.
  Start("east");
  ExpectNoCheckFails("east");
  StartBank();
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

TEST_P(ServiceLossTest, DataThatIsLostNeedsOneAcceptance) {
  StartAll();
  roles.erase("east");
  data.erase("east");
  for (const std::string& table : data_tables)
    ASSERT_EQ(InEast("DROP TABLE " + table), "");
  ASSERT_EQ(InEast(is_sqlite ? "DROP TABLE trivet_branch; DROP TABLE "
                               "trivet_branch_time; DROP TABLE trivet_format"
                             : kAccountSchema),
            "");
  EXPECT_THAT(LossOf(Start("east")), HasSubstr("another resource"));
  EXPECT_THAT(Accept(), ContainsRegex("accepted: .*lacks 1 of the commits"));
  Start("east");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

TEST_P(ServiceLossTest, TheToolFindsALossBeforeAnyRoleAndNoneUnderLoad) {
  StartAll();
  ASSERT_EQ(InEast(Save(data_tables)), "");
  std::future<void> load = std::async(std::launch::async, [&] {
    for (int i = 0; i < 40; ++i)
      EXPECT_EQ(Pay(absl::StrCat("k", i)), absl::OkStatus());
  });
  Eventually([&] {
    EXPECT_THAT(TxnTool({Sources()}), ::testing::Not(HasSubstr("loss:")));
    return load.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  });
  AwaitQuiet();
  roles.clear();
  ASSERT_EQ(InEast(Restore(data_tables)), "");
  EXPECT_THAT(TxnTool({Sources()}),
              ContainsRegex("loss: .*east.*lacks [0-9]+ of the commits"));
}

TEST_P(ServiceLossTest, DataThatGoesBackIsNoticedWithoutItsCoordinator) {
  StartAll();
  ASSERT_EQ(InEast(Save(data_tables)), "");
  ASSERT_EQ(Pay("a"), absl::OkStatus());
  AwaitQuiet();
  roles.erase("east");
  bank.reset();
  bank = ElectedCoordinator::Start(net, "renamed", where).value();
  ASSERT_EQ(InEast(Restore(data_tables)), "");
  EXPECT_THAT(LossOf(Start("east")),
              HasSubstr("earlier commits may be missing"));
  EXPECT_THAT(Accept(), HasSubstr("accepted: "));
  Start("east");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
  EXPECT_EQ(roles["west"]->Health(), absl::OkStatus());
}

TEST_P(ServiceLossTest, DataFromBeforeItsFirstCountIsNoticed) {
  StartAll();
  ASSERT_EQ(InEast(Save(data_tables) +
                   "UPDATE saved_trivet_tally SET commits = NULL"),
            "");
  ASSERT_EQ(Pay("a"), absl::OkStatus());
  AwaitQuiet();
  roles.erase("east");
  ASSERT_EQ(InEast(Restore(data_tables)), "");
  EXPECT_THAT(LossOf(Start("east")),
              HasSubstr("earlier commits may be missing"));
}

TEST_P(ServiceLossTest, ALostLogLosesNoCommit) {
  StartAll();
  CommitWithoutEast();
  ASSERT_EQ(InLogs("DELETE FROM trivet_log_batch WHERE name = 'east'; DELETE "
                   "FROM trivet_log WHERE name = 'east'"),
            "");
  EXPECT_THAT(LossOf(Start("east")), HasSubstr("another log"));
  EXPECT_THAT(Accept(), HasSubstr("accepted: "));
  Start("east");
  AwaitQuiet();
  EXPECT_EQ(InEast("SELECT count(*) FROM entry"), "2");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

TEST_P(ServiceLossTest, TheLossOfAllLogsLosesNoCommitThatHasAMarker) {
  StartAll();
  const std::string id = CommitWithoutEast();
  AwaitCommitAtWest();
  roles.clear();
  bank.reset();
  ASSERT_EQ(InLogs("DELETE FROM trivet_log_batch; DELETE FROM trivet_log"), "");
  StartBank();
  for (const char* const name : {"east", "west"})
    EXPECT_THAT(LossOf(Start(name)), HasSubstr("another log"));
  EXPECT_THAT(Accept(), HasSubstr("commit it first"));
  EXPECT_THAT(Resolve(id, Decision::kCommit), HasSubstr("resolved: commit"));
  EXPECT_THAT(Accept(),
              ContainsRegex("accepted: .*nothing can check the data"));
  Start("east");
  Start("west");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
  Eventually([&] { return InEast("SELECT count(*) FROM entry") == "3"; });
}

TEST_P(ServiceLossTest, LogsThatArePutBackNeedOneAcceptance) {
  StartAll();
  const auto stop = [&] {
    roles.clear();
    bank.reset();
  };
  ASSERT_EQ(InLogs(Save(log_tables)), "");
  ASSERT_EQ(Pay("a"), absl::OkStatus());
  AwaitQuiet();
  stop();
  ASSERT_EQ(InLogs("CREATE SCHEMA newer"), "");
  ASSERT_EQ(InLogs("SET search_path = newer, public;" + Save(log_tables)), "");
  ASSERT_EQ(InLogs(Restore(log_tables)), "");
  StartBank();
  EXPECT_THAT(LossOf(Start("east")), HasSubstr("lacks 1 of the commits"));
  stop();
  ASSERT_EQ(InLogs("SET search_path = newer, public;" + Restore(log_tables)),
            "");
  StartBank();
  EXPECT_THAT(LossOf(Start("east")), HasSubstr("has since run on one"));
  EXPECT_THAT(Accept(), ::testing::Not(HasSubstr("lacks")));
  Start("east");
  Start("west");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

TEST_P(ServiceLossTest, ALogThatGoesBackLosesNoCommit) {
  StartAll();
  ASSERT_EQ(InLogs(Save(log_tables, "name = 'east'")), "");
  CommitWithoutEast();
  ASSERT_EQ(InLogs(Restore(log_tables, "name = 'east'")), "");
  Start("east");
  AwaitQuiet();
  EXPECT_EQ(InEast("SELECT count(*) FROM entry"), "2");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

TEST_P(ServiceLossTest, ACallerLearnsWhoHasCommittedAKey) {
  StartAll();
  const auto run = [&](const std::string& key, const std::string& east) {
    return bank->Commit(key, {{"east", east}, {"west", key + " 1"}}, kPatience);
  };
  EXPECT_EQ(bank->LookUp("k", "east", kPatience).value(), std::nullopt);
  const Words first = run("k", "k -1").value();
  EXPECT_EQ(bank->LookUp("k", "east", kPatience).value(), "99998");
  EXPECT_EQ(run("k", "k -1").value(), first);
  EXPECT_TRUE(absl::IsAlreadyExists(run("k", "k -2").status()));
  EXPECT_THAT(run("poor", "poor -999999"), IsRefusal("no funds"));
  EXPECT_EQ(bank->LookUp("poor", "west", kPatience).value(), std::nullopt);
  EXPECT_EQ(InEast("SELECT count(*) FROM entry"), "2");
}

TEST_P(ServiceLossTest, SqlThatAlwaysFailsIsAWarning) {
  StartAll();
  ASSERT_EQ(InEast("ALTER TABLE account RENAME TO renamed"), "");
  Eventually([&] {
    EXPECT_FALSE(
        bank->Commit("k", {{"east", "k -1"}}, absl::Milliseconds(100)).ok());
    return ::testing::Value(absl::StrJoin(roles["east"]->Status().warnings, ""),
                            ContainsRegex("failed all .*account"));
  });
  ASSERT_EQ(InEast("ALTER TABLE renamed RENAME TO account"), "");
  EXPECT_EQ(Pay("next"), absl::OkStatus());
  EXPECT_EQ(roles["east"]->Status().warnings, Words());
}

TEST_P(ServiceLossTest, AFailingSweepIsOnlyAWarning) {
  StartAll();
  ASSERT_EQ(InEast("ALTER TABLE trivet_request RENAME TO renamed"), "");
  AwaitWarning(*roles["east"], "pile up.*trivet_request");
  EXPECT_TRUE(PreparedOf(*data["east"]).ok());
}

// The clock of the rows goes back, which is what a step ahead looks like.
TEST_P(ServiceLossTest, AStepOfTheClockExpiresNoKeyButAgeDoes) {
  StartAll();
  Eventually([&] {
    return InEast(
               "SELECT count(*) FROM trivet_tally, trivet_term WHERE commits = "
               "1 AND clock > 0") == "1";
  });
  roles.erase("east");
  const std::string day = is_sqlite ? "90000" : "interval '25 hours'";
  const std::string older = absl::StrCat(
      "UPDATE trivet_request SET committed = committed - ", day,
      "; UPDATE trivet_marker SET committed = committed - ", day, ";");
  constexpr char kRows[] =
      "SELECT (SELECT count(*) FROM trivet_request) + (SELECT count(*) FROM "
      "trivet_marker)";
  ASSERT_EQ(InEast(older + "UPDATE trivet_term SET clock = clock - 90000"), "");
  ASSERT_EQ(Start("east").AwaitServing(kPatience), absl::OkStatus());
  ASSERT_TRUE(PreparedOf(*data["east"]).ok());
  EXPECT_EQ(InEast(kRows), "2");
  ASSERT_EQ(InEast(older), "");
  Eventually([&] { return InEast(kRows) == "0"; });
  EXPECT_EQ(Pay("next"), absl::OkStatus());
}

}  // namespace
}  // namespace losses_test
}  // namespace trivet
