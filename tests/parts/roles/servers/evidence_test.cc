// SPDX-License-Identifier: Apache-2.0
//
// No restart, clock or command of the tool erases the evidence of a commit.

#include <string>

#include "absl/status/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/cli/txn/txn_command.h"
#include "tests/cli/txn/txn_tool.h"
#include "tests/parts/roles/servers/service.h"
#include "tests/support/real_time.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace losses_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

TEST_P(ServiceLossTest, RestartsKeepTheLastCommitInTheLog) {
  StartAll();
  ASSERT_EQ(InEast(Save(data_tables)), "");
  ASSERT_EQ(Pay("lost"), absl::OkStatus());
  AwaitQuiet();
  // A later record of the log must not make the commit's look unneeded.
  Eventually([&] {
    return InEast("SELECT count(*) FROM trivet_tally WHERE commits = 2") == "1";
  });
  bank.reset();
  for (int i = 0; i < 3; ++i)
    ASSERT_EQ(Start("east").AwaitServing(kPatience), absl::OkStatus());
  roles.erase("east");
  ASSERT_EQ(InEast(Restore({"trivet_marker", "trivet_tally"})), "");
  EXPECT_THAT(LossOf(Start("east")), HasSubstr("there is no count to compare"));
}

TEST_P(ServiceLossTest, TheLastCommitShowsABackupOfLogAndDataTogether) {
  StartAll();
  bank.reset();
  ASSERT_EQ(InEast(Save(data_tables)), "");
  ASSERT_EQ(InLogs(Save(log_tables, "name IN ('bank', 'bank.home')")), "");
  const auto pay = [&](const std::string& key) {
    return bank->Commit(key, {{"east", key + " -1"}}, kPatience).status();
  };
  StartBank();
  ASSERT_EQ(pay("lost"), absl::OkStatus());
  AwaitQuiet();
  bank.reset();
  roles.clear();
  ASSERT_EQ(InEast(Restore(data_tables)), "");
  ASSERT_EQ(InLogs(Restore(log_tables, "name IN ('bank', 'bank.home')")), "");
  EXPECT_THAT(TxnTool({Sources()}), HasSubstr("earlier commits may be"));
  StartBank();
  EXPECT_THAT(LossOf(Start("east")), HasSubstr("earlier commits may be"));
  // The data has the finding, so the participant's log may be out of reach.
  cli::TxnCommand command = {{Url("postgres") + "?log=bank", Sources().back()}};
  command.accepts = true;
  EXPECT_THAT(TxnTool(command, "accept"), HasSubstr("accepted: "));
  StartBank();
  Start("east");
  EXPECT_EQ(pay("next"), absl::OkStatus());
  Eventually([&] { return TxnTool({Sources()}) == "0 unfinished\n"; });
}

TEST_P(ServiceLossTest, AKeyIsNotDatedBeforeTheStoredClock) {
  StartAll();
  Eventually(
      [&] { return InEast("SELECT count(clock) FROM trivet_term") == "1"; });
  roles.erase("east");
  // The scans of this term then come too rarely to set the clock back.
  data["east"].reset();
  data["east"] = OpenData("east");
  roles["east"] =
      ElectedParticipant::Start(net, "east", data["east"].get(), where).value();
  ASSERT_EQ(Pay("second"), absl::OkStatus());
  AwaitQuiet();
  ASSERT_EQ(InEast("UPDATE trivet_term SET clock = clock + 90000"), "");
  ASSERT_EQ(Pay("third"), absl::OkStatus());
  AwaitQuiet();
  EXPECT_EQ(
      InEast(
          std::string(
              "SELECT count(*) FROM trivet_request WHERE committed > ") +
          (is_sqlite ? "strftime('%s') + 80000" : "now() + interval '22 h'")),
      "1");
}

TEST_P(ServiceLossTest, ABranchThatIsGoneIsAcceptedAndNotResolved) {
  StartAll();
  const std::string id = CommitWithoutEastAndLoseIt();
  bank.reset();
  roles.clear();
  ASSERT_EQ(InEast(is_sqlite ? "DELETE FROM trivet_branch"
                             : "ROLLBACK PREPARED '" +
                                   InEast("SELECT gid FROM pg_prepared_xacts "
                                          "WHERE database = 'east'") +
                                   "'"),
            "");
  EXPECT_THAT(Resolve(id, Decision::kCommit),
              HasSubstr("is gone from its database; put"));
  EXPECT_THAT(Accept(), AllOf(HasSubstr("repair by hand"), HasSubstr(id)));
  Start("east");
  Start("west");
  StartBank();
  EXPECT_EQ(Pay("next"), absl::OkStatus());
  Eventually([&] { return TxnTool({Sources()}) == "0 unfinished\n"; });
}

TEST_P(ServiceLossTest, AMarkerEndsTheDoubtOfAnOldLog) {
  StartAll();
  const std::string id = CommitWithoutEast();
  ASSERT_EQ(InLogs(Save(log_tables, "name = 'east'")), "");
  Start("east");
  AwaitQuiet();
  bank.reset();
  roles.erase("east");
  ASSERT_EQ(InLogs(Restore(log_tables, "name = 'east'")), "");
  const Words sources = {Url("postgres") + "?log=east", Sources().back()};
  EXPECT_THAT(
      TxnTool({sources, id, Decision::kCommit, /*json=*/false, /*yes=*/true}),
      HasSubstr("resolved: commit"));
  EXPECT_THAT(TxnTool({{sources.front()}, id}), HasSubstr("committing"));
}

TEST_P(ServiceLossTest, AcceptingLostCommitsNeedsEveryDatabase) {
  StartAll();
  ASSERT_EQ(InLogs(Save(log_tables, "name IN ('bank', 'east')")), "");
  CommitWithoutEast();
  AwaitCommitAtWest();
  bank.reset();
  roles.clear();
  ASSERT_EQ(InLogs(Restore(log_tables, "name IN ('bank', 'east')")), "");
  cli::TxnCommand command = {{Url("postgres"), Url("west")}};
  command.accepts = true;
  EXPECT_THAT(TxnTool(command, "accept"),
              HasSubstr("the database of \"east\" may still have"));
}

}  // namespace
}  // namespace losses_test
}  // namespace trivet
