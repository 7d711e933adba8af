// SPDX-License-Identifier: Apache-2.0
//
// Fencing tokens on several lock nodes.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/adapters/quorum/token_counter.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/network/frame.h"
#include "tests/parts/embed/golden_pairs.h"
#include "tests/parts/embed/hosts.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/embed/stopped_host.h"

namespace trivet::embed {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class HostTokensTest : public ::testing::Test, public Hosts {
 protected:
  HostTokensTest() { Deploy({"a", "b", "c"}); }

  void Deploy(const std::vector<std::string>& list) {
    for (const std::string& node : std::exchange(options.lock_nodes, list))
      Close(node);
    for (const std::string& node : list)
      EXPECT_EQ(Open(node), absl::OkStatus());
    for (const std::string& node : list) AwaitHealth(node);
  }

  void AwaitHealth(const std::string& node) {
    RunUntil([&] { return (*this)[node].Health().ok(); });
  }

  // Each call takes another lock, so that no lease of a stopped node is in the
  // way. All locks share the counter.
  absl::StatusOr<Lease> Take(const std::string& node,
                             absl::Duration timeout = kPatience) {
    Awaiter<absl::StatusOr<Lease>> lease;
    (*this)[node].locks()->LockAsync(absl::StrCat(++locks_), timeout,
                                     lease.Done());
    return Await(lease);
  }

  void ExpectHigherToken(const std::string& node) {
    const uint64_t token = Take(node).value().fencing_token().value;
    EXPECT_GT(token, std::exchange(last_, token));
  }

  // Only "b" keeps the highest token, and "a" restarts with `data`.
  void LoseDiskWhileAnotherLags(const TestStore::Data& data) {
    Close("c");
    ExpectHigherToken("a");
    Close("a");
    Close("b");
    store("a").Restore(data);
  }

  void ExpectNoTokenUntilTheThirdAnswers() {
    ASSERT_TRUE(Open("a").ok() && Open("c").ok());
    EXPECT_FALSE(Take("c", absl::ZeroDuration()).ok());
    RunUntil([&] {
      return absl::StrContains((*this)["a"].Health().message(), "[b]");
    });
    ASSERT_TRUE(Open("b").ok());
    AwaitHealth("a");
    Close("b");
    ExpectHigherToken("c");
  }

  // Begins a change from "a b c" to six nodes, of which "f" never starts.
  void BeginChangeToSix() {
    ExpectHigherToken("a");
    options.lock_nodes = {"a", "b", "c", "d", "e", "f"};
    for (const char* node : {"a", "b", "c"}) Close(node);
    for (const char* node : {"a", "b", "c", "d", "e"})
      ASSERT_EQ(Open(node), absl::OkStatus());
    // Each node has then answered each other node under the new list.
    for (const char* node : {"a", "b", "c", "d", "e"}) {
      RunUntil([&] {
        return absl::StrContains((*this)[node].Health().message(), "[f]");
      });
    }
  }

  void EmptyAll() {
    for (const char* node : {"a", "b", "c"}) {
      Close(node);
      store(node).Restore({});
    }
  }

  int locks_ = 0;
  uint64_t last_ = 0;
};

TEST_F(HostTokensTest, APlainRestartNeedsOnlyAMajority) {
  for (const auto& [one, other] :
       {std::pair("a", "b"), {"b", "c"}, {"c", "a"}}) {
    for (const char* node : {"a", "b", "c"}) CutPower(node);
    ASSERT_TRUE(Open(one).ok() && Open(other).ok());
    EXPECT_EQ((*this)[one].Health(), absl::OkStatus());
    ExpectHigherToken(other);
  }
}

TEST_F(HostTokensTest, T6_AnEmptiedNodeCatchesUpByItself) {
  LoseDiskWhileAnotherLags({});
  ExpectNoTokenUntilTheThirdAnswers();
}

TEST_F(HostTokensTest, T6_ABackupCatchesUpAfterTheRunbooksStep) {
  LoseDiskWhileAnotherLags(store("a").Copy());
  EXPECT_EQ(StoppedHost::Open(&store("a"), "a").value()->AcceptBackup(),
            absl::OkStatus());
  ExpectNoTokenUntilTheThirdAnswers();
}

TEST_F(HostTokensTest, TokensRiseFromOneNodeToThreeToFiveAndOnOtherMachines) {
  EmptyAll();
  Deploy({"a"});
  ExpectHigherToken("a");
  Deploy({"a", "b", "c"});
  Close("c");
  ExpectHigherToken("a");
  Deploy({"a", "b", "c", "d", "e"});
  Close("a");
  Close("b");
  ExpectHigherToken("c");
  Deploy({"a", "b", "c"});
  Deploy({"x", "b", "c"});
  Deploy({"x", "y", "c"});
  Deploy({"x", "y", "z"});
  ExpectHigherToken("z");
}

TEST_F(HostTokensTest, T8_AListWithoutAMajorityIsRefusedAndChangesNothing) {
  ExpectHigherToken("a");
  Close("a");
  for (const char* list : {"a", "a d e", "d e f"}) {
    options.lock_nodes = absl::StrSplit(list, ' ');
    EXPECT_THAT(Open("a").ToString(),
                HasSubstr("of [a, b, c]; keep at least 2"));
  }
  options.lock_nodes = {"a", "b", "c"};
  Close("b");
  ASSERT_EQ(Open("a"), absl::OkStatus());
  ExpectHigherToken("a");
}

TEST_F(HostTokensTest, T8_AnUnfinishedChangeDoesNotAllowASingleLockNode) {
  ExpectHigherToken("a");
  for (const char* node : {"a", "b", "c"}) Close(node);
  const auto counter = [&] {
    return store("a").Copy()[KeyOf(Table::kCounter)];
  };
  const std::string before = counter();
  options.lock_nodes = {"a", "b", "d"};
  ASSERT_TRUE(Open("a").ok() && Open("b").ok());
  RunUntil([&] { return counter().size() != before.size(); });
  Close("a");
  options.lock_nodes = {"a"};
  EXPECT_THAT(Open("a").ToString(), HasSubstr("keep at least 2"));
}

TEST_F(HostTokensTest, OnlyAChangeThatCannotBeRolledBackGetsAWarning) {
  constexpr char kEvent[] = "lock_nodes_one_way";
  Deploy({"a", "b", "d"});
  Deploy({"a", "b", "c", "d", "e"});
  Deploy({"a", "b", "c"});
  EXPECT_THAT(warnings.Text(), Not(HasSubstr(kEvent)));

  Warnings first_node;
  options.storage.event_log = first_node.log();
  options.lock_nodes = {"a", "b", "d", "e"};
  Close("a");
  EXPECT_EQ(Open("a"), absl::OkStatus());
  Close("a");
  EXPECT_THAT(first_node.Text(), HasSubstr(kEvent));
  EXPECT_THAT(first_node.Text(), HasSubstr("from [a, b, c] to [a, b, d, e]"));
}

TEST_F(HostTokensTest, ARefusedRollbackNamesAWayOutThatWorks) {
  BeginChangeToSix();
  for (const char* node : {"a", "b", "c", "d", "e"}) Close(node);
  options.lock_nodes = {"a", "b", "c"};
  for (const char* node : {"a", "b", "c"}) {
    EXPECT_THAT(Open(node).ToString(),
                HasSubstr("undo it at once: call StoppedHost::ForgetLock"));
    EXPECT_EQ(StoppedHost::Open(&store(node), node).value()->ForgetLockNodes(),
              absl::OkStatus());
  }
  Deploy({"a", "b", "c"});
  ExpectHigherToken("a");
}

TEST_F(HostTokensTest, AnUnfinishedChangeCanBeUndoneInSteps) {
  BeginChangeToSix();
  Deploy({"a", "b", "c", "d"});
  Deploy({"a", "b", "c"});
  ExpectHigherToken("a");
}

// Only the three new nodes and "a" have the token, and only "b" and "c" grant
// the next one.
TEST_F(HostTokensTest, AFinishedChangeIsUndoneOnlyInSteps) {
  Deploy({"a", "b", "c", "d", "e", "f"});
  Close("b");
  Close("c");
  ExpectHigherToken("a");
  const auto six = std::exchange(options.lock_nodes, {"a", "b", "c"});
  EXPECT_THAT(Open("b").ToString(),
              AllOf(HasSubstr("in steps"), Not(HasSubstr("at once"))));
  options.lock_nodes = six;
  Deploy({"a", "b", "c", "d"});
  Deploy({"a", "b", "c"});
  Close("a");
  ExpectHigherToken("b");
}

// The steps are those of own-server-disk-lost.md.
TEST_F(HostTokensTest, TokensRiseAfterTheStepsForADiskLostDuringAChange) {
  Close("b");
  for (int i = 0; i < 3; ++i) ExpectHigherToken("a");
  Close("a");
  store("a").Restore({});
  Deploy({"a", "b", "d"});
  EXPECT_LT(Take("d").value().fencing_token().value, last_)
      << "only the removed node has the highest token";

  Deploy({"a", "b", "c", "d"});
  Deploy({"a", "b", "d"});
  ExpectHigherToken("d");
}

TEST_F(HostTokensTest, ATryFailsWhileALockNodeCatchesUpAndHealthSaysWhy) {
  LoseDiskWhileAnotherLags({});
  ASSERT_TRUE(Open("a").ok() && Open("c").ok());
  Awaiter<absl::StatusOr<std::optional<Lease>>> tried;
  (*this)["c"].locks()->TryLockAsync("free", tried.Done());
  const absl::Status status = Await(tried).status();
  EXPECT_TRUE(absl::IsUnavailable(status)) << status;
  EXPECT_THAT((*this)["a"].Health().message(), HasSubstr("no fencing tokens"));
}

TEST_F(HostTokensTest, RequireFenceChangesNothing) {
  ExpectHigherToken("a");
  options.locks.require_fence = FenceStrength::kMonotonic;
  ASSERT_EQ(Open("d"), absl::OkStatus());
  ExpectHigherToken("d");
  ExpectHigherToken("b");
}

// The two nodes cannot tell this case from one in which "c" has the highest
// token, and one of them has lost its disk.
TEST_F(HostTokensTest, ANewMajoritySaysForWhichLockNodeItWaits) {
  EmptyAll();
  ASSERT_TRUE(Open("a").ok() && Open("b").ok());
  const std::string awaited = "until [c] have answered";
  RunUntil([&] { return absl::StrContains(warnings.Text(), awaited); });
  EXPECT_THAT((*this)["a"].Health().message(), HasSubstr(awaited));
  EXPECT_THAT(Take("a", absl::Seconds(1)).status().message(),
              HasSubstr(awaited));
  EXPECT_EQ(Hosts::Run("a", "k", {{"b", "x 1"}}), "1;");

  ASSERT_EQ(Open("c"), absl::OkStatus());
  for (const char* node : {"a", "b"}) AwaitHealth(node);
  Close("c");
  ExpectHigherToken("a");
}

TEST_F(HostTokensTest, AGrantTakesFourRoundTripsAndARenewalTwo) {
  options.locks.lease.ttl = absl::Hours(1);
  options.locks.lease.request_timeout = kPatience;
  options.locks.lease.renew_after = absl::Seconds(2);
  ASSERT_EQ(Open("d"), absl::OkStatus());
  Close("c");
  std::set<uint64_t> requests;
  copies = [&](const std::string& to, const std::string& bytes) {
    const Frame frame = Unseal<Frame>(bytes).value_or(Frame());
    const uint64_t id =
        Unseal<RegisterRequest>(frame.payload).value_or(RegisterRequest()).id;
    if (to == "a" && frame.from == "d" && id != kLockListId)
      requests.insert(id);
    return 1;
  };
  Awaiter<absl::Status> released;
  Take("d").value().ReleaseAsync(released.Done());
  EXPECT_EQ(Await(released), absl::OkStatus());
  EXPECT_EQ(std::exchange(requests, {}).size(), 5U + 2)
      << "it creates the register";
  --locks_;
  const Lease lease = Take("d").value();
  EXPECT_EQ(std::exchange(requests, {}).size(), 4U);
  RunUntil([&] { return (*this)["d"].locks()->Counters().renewals > 0; });
  EXPECT_EQ(requests.size(), 2U);
}

TEST_F(HostTokensTest, ASemaphoreHasTokensAndACronJobIsRefused) {
  ExpectHigherToken("a");
  Awaiter<absl::StatusOr<Lease>> permit;
  (*this)["a"].locks()->LockSharedAsync("gpu#shared", kPatience, permit.Done(),
                                        2);
  EXPECT_GT(Await(permit).value().fencing_token().value, last_);
  // A job first asks for its lock, like any other caller, and so needs a
  // majority before it reaches the records that the backend rejects.
  Awaiter<absl::StatusOr<std::optional<Lease>>> turn;
  (*this)["a"].locks()->LockOncePerAsync("daily", absl::Hours(24),
                                         absl::Hours(1), turn.Done());
  EXPECT_THAT(Await(turn).status().ToString(),
              ::testing::ContainsRegex("UNIMPLEMENTED.*request key"));
}

TEST_F(HostTokensTest, TheGoldenCounterIsReadAndALaterFormatIsRefused) {
  EmptyAll();
  TestStore::Data golden = GoldenPairs("entry", "embed_counter_v1");
  for (const char* node : {"a", "b"}) {
    store(node).Restore(golden);
    ASSERT_EQ(Open(node), absl::OkStatus());
  }
  EXPECT_GT(Take("a").value().fencing_token().value, uint64_t{1} << 49);
  ++golden[KeyOf(Table::kCounter)][0];
  store("c").Restore(golden);
  EXPECT_TRUE(absl::IsUnimplemented(Open("c")));
}

TEST(CounterFormatTest, MessagesKeepTheirBytes) {
  using internal::CounterRequest;
  const CounterRequest request = {
      CounterRequest::Verb::kRaise, {"a", "b", "c"}, "job", "id", 5, 300};
  const TestStore::Data messages = {
      {"request",
       Seal(RegisterRequest{7, kCounterKey, std::nullopt, Seal(request)})},
      {"reply", Seal(internal::CounterReply{300, 9})}};
  EXPECT_EQ(messages, GoldenPairs("message", "embed_counter_v1"));
}

}  // namespace
}  // namespace trivet::embed
