// SPDX-License-Identifier: Apache-2.0

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/network/frame.h"
#include "tests/parts/embed/hosts.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/role_status.h"

namespace trivet {
namespace embed {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

TEST(HostProblemsTest, ATimeoutEndsALocalTransactionWhileTheStoreHangs) {
  Hosts nodes;
  nodes.OpenAll();
  const auto transact = [&](LocalWork work) {
    Awaiter<absl::StatusOr<std::string>> result;
    nodes["a"].TransactAsync(std::move(work), absl::ZeroDuration(),
                             result.Done());
    return TextOf(nodes.Await(result));
  };
  EXPECT_THAT(transact([&](Rows& rows) {
                nodes.store("a").Set(TestStore::kStalls);
                return AddToRows(rows, "x 1");
              }),
              StartsWith("UNKNOWN"));
  EXPECT_THAT(nodes["a"].Health().ToString(), HasSubstr("has not returned"));
  EXPECT_THAT(transact(Locally("x 10")), StartsWith("UNAVAILABLE"));
  nodes.store("a").Set(TestStore::kNone);
  EXPECT_EQ(nodes.Read("a", "x"), "1");
}

TEST(HostProblemsTest, TheWorksOwnErrorIsShownUnchanged) {
  const std::string text =
      "the resource has moved; check the location (runbook: ours)";
  Hosts nodes;
  nodes.options.work = [&](Rows&, const std::string&) {
    return absl::UnavailableError(text);
  };
  nodes.OpenAll();
  for (const char* key : {"k", "l", "m"}) nodes.Start("b", key, {{"a", ""}});
  RoleStatus status;
  nodes.RunUntil([&] {
    status = nodes["a"].Status().participant;
    return !status.obstacle.ok() && !status.warnings.empty();
  });
  EXPECT_THAT(status.warnings, ::testing::Contains(::testing::EndsWith(text)));
  EXPECT_THAT(status.obstacle.ToString(), HasSubstr(text));
}

TEST(HostProblemsTest, ATransactionsMessageThatCannotBeDecodedIsLogged) {
  Hosts nodes;
  nodes.OpenAll();
  ASSERT_TRUE(nodes["b"].Deliver(
      Seal(Frame{Frame::kToCoordinator, 0, "a", "b", "\2"})));
  nodes.RunUntil([&] { return !nodes.warnings.Text().empty(); });
  EXPECT_THAT(nodes.warnings.Text(),
              HasSubstr(R"(txn.bad_message: node "b": it has dropped a )"
                        R"(message from "a" with version 2)"));
}

// The store of "a" hangs, that of "b" fails, and "c" waits for both nodes.
TEST(HostProblemsTest, OneCauseGivesOneWarningInTheUsersTerms) {
  std::map<std::string, Warnings> logs;
  Hosts nodes;
  nodes.options.coordinator.prepare_timeout = absl::Seconds(1);
  for (const char* node : {"a", "b", "c"}) {
    nodes.options.storage.event_log = logs[node].log();
    ASSERT_EQ(nodes.Open(node), absl::OkStatus());
  }
  nodes.store("a").Set(TestStore::kStalls);
  nodes.store("b").Set(TestStore::kLosesWrite);
  for (const std::string node : {"a", "b"}) {
    nodes.Start(node, node, {{"c", node + " 1"}}, kPatience);
    nodes.Start("c", "k", {{node, "x 1"}}, kPatience);
  }
  // By this age, each role has reported all of its problems.
  nodes.RunUntil([&] {
    const auto open = nodes["c"].Status().participant.unfinished;
    return !open.empty() && open[0].age > absl::Seconds(14) &&
           absl::StrContains(logs["c"].Text(), "for node \"b\"");
  });
  EXPECT_THAT(nodes["a"].Health().ToString(),
              HasSubstr("WriteAndSync has not returned"));
  EXPECT_THAT(logs["a"].Text(), HasSubstr("embed.store_stalled"));
  EXPECT_THAT(logs["b"].Text(), HasSubstr("embed.store_failing"));
  for (auto& [node, log] : logs) {
    std::string text = log.Text();
    EXPECT_EQ(std::count(text.begin(), text.end(), '\n'), node == "c" ? 2 : 1)
        << text;
    const HostStatus status = nodes[node].Status();
    for (const auto& role : {status.coordinator, status.participant})
      text += absl::StrJoin(role.warnings, "\n") + role.obstacle.ToString();
    for (const char* word :
         {"leader", "LogStore", "Resource", "resource", "runbook"})
      EXPECT_THAT(text, ::testing::Not(HasSubstr(word)));
    nodes.store(node).Set(TestStore::kNone);
  }
  nodes.RunUntil([&] {
    return absl::StrContains(logs["a"].Text(), "store_stalled_ended");
  });
}

}  // namespace
}  // namespace embed
}  // namespace trivet
