// SPDX-License-Identifier: Apache-2.0
//
// Both roles on a transport that declares a size limit in CheckRoute.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/mailer.h"
#include "src/txn/outcome.h"
#include "src/txn/peer_table.h"
#include "src/txn/route_limits.h"
#include "src/txn/shared_peers.h"
#include "tests/support/commit_matchers.h"
#include "tests/support/memory_log_store.h"
#include "tests/support/recorded_log.h"
#include "tests/txn/driver_fixture.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
namespace transport_limit_test {
namespace {

using ::testing::ContainsRegex;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr size_t kDatagram = 1472;

// Gives the vote `next`, whatever the work is.
struct VotingResource : TestResource {
  void Prepare(const TxnId& id, std::string work,
               absl::AnyInvocable<void(Vote) &&> done) override {
    if (next.kind == Vote::kYes) prepared[id] = work;
    std::move(done)(next);
  }
  void PrepareOnce(const TxnId& id, KeyedWork request,
                   absl::AnyInvocable<void(Vote) &&> done) override {
    Prepare(id, std::move(request.work), std::move(done));
  }

  Vote next = Vote::kYes;
};

struct TransportLimitTest : ::testing::Test {
  TransportLimitTest() {
    world.net.check_route = [this](const std::string& /*to*/, size_t size) {
      ++questions;
      if (!has_address) return absl::NotFoundError("no address");
      if (size <= limit) return absl::OkStatus();
      return absl::ResourceExhaustedError("no datagram is that large");
    };
    world.net.lose = [this](const Envelope& envelope) {
      const bool is_too_large = envelope.payload.size() > limit;
      too_large += is_too_large ? 1 : 0;
      return is_too_large;
    };
    CoordinatorOptions options;
    options.event_log = &events;
    world.CrashBank();
    world.OpenBank(options);
    shard = Participant::Open(&world.executor, &world.net, &log, &data, "a", {})
                .value();
    world.net.Connect("a",
                      [this](Envelope e) { shard->Receive(std::move(e)); });
    world.executor.RunUntilIdle();
  }

  // No virtual time passes, so a message that is lost is not sent again.
  size_t CommitsOfABurst(int count) {
    std::vector<Answer> answers;
    answers.reserve(static_cast<size_t>(count));
    for (int i = 0; i < count; ++i)
      answers.push_back(world.Begin({{"a", std::string(100, 'w')}}));
    world.executor.RunUntilIdle();
    size_t commits = 0;
    for (const Answer& answer : answers)
      commits += answer.decision() == Decision::kCommit ? 1U : 0U;
    return commits;
  }

  size_t limit = kDatagram;
  bool has_address = true;
  int questions = 0;
  int too_large = 0;
  RecordedLog events;
  DriverWorld world{{}};
  MemoryLogStore log;
  VotingResource data;
  std::unique_ptr<Participant> shard;
};

TEST_F(TransportLimitTest, ABurstIsPackedIntoEnvelopesThatFit) {
  EXPECT_EQ(CommitsOfABurst(1000), 1000U);
  EXPECT_EQ(too_large, 0);
  EXPECT_LT(world.bank->Counters().envelopes_sent, 300U);
  // One question for each transaction, and one search by each role.
  EXPECT_LT(questions, 1000 + 2 * 25);
  EXPECT_THAT(events.Names(), IsEmpty());
}

TEST_F(TransportLimitTest, ALowerLimitIsKeptAfterASecond) {
  EXPECT_EQ(CommitsOfABurst(100), 100U);
  limit = 400;
  world.executor.AdvanceBy(absl::Seconds(1));
  EXPECT_EQ(CommitsOfABurst(100), 100U);
  EXPECT_EQ(too_large, 0);
}

TEST_F(TransportLimitTest, WorkThatIsTooLargeFailsAtOnceWithItsSize) {
  const std::string work(2000, 'w');
  const CommitReply once = world.Commit("key", {{"a", work}});
  const CommitReply plain = world.TryCommit({{"a", work}});
  world.executor.RunUntilIdle();
  EXPECT_TRUE(absl::IsInvalidArgument(once.status())) << once.status();
  EXPECT_TRUE(absl::IsResourceExhausted(plain.status())) << plain.status();
  for (const CommitReply& reply : {once, plain})
    EXPECT_THAT(reply.status().ToString(),
                ContainsRegex("2... bytes.*no datagram"));
}

TEST_F(TransportLimitTest, AResultThatIsTooLargeFailsBeforeAYesIsLogged) {
  data.next.result = std::string(2000, 'r');
  const uint64_t forced = shard->Counters().records_forced;
  const CommitReply reply = world.Commit("key", {{"a", "work"}});
  world.executor.RunUntilIdle();
  EXPECT_EQ(reply.status().code(), absl::StatusCode::kInvalidArgument);
  EXPECT_THAT(reply.status().ToString(),
              ContainsRegex("result has 2000 bytes.*no datagram"));
  EXPECT_THAT(data.aborted, SizeIs(1));
  EXPECT_THAT(data.prepared, IsEmpty());
  // The horizon is the only record that the request may have caused.
  EXPECT_LE(shard->Counters().records_forced, forced + 1);
  EXPECT_EQ(too_large, 0);
}

TEST_F(TransportLimitTest, EachResultIsDeliveredOrRefusedAtOnce) {
  size_t largest = 0;
  for (size_t size = kDatagram - 200; size <= kDatagram; ++size) {
    data.next.result = std::string(size, 'r');
    const Answer answer = world.Run({{"a", "work"}});
    ASSERT_TRUE(answer.decision().has_value()) << size;
    if (answer.decision() == Decision::kCommit) largest = size;
  }
  EXPECT_GT(largest, kDatagram - 150) << "the frames need about 100 bytes";
  EXPECT_EQ(too_large, 0);
}

TEST_F(TransportLimitTest, AReadOnlyResultThatIsTooLargeAbortsAtOnce) {
  data.next = Vote::kReadOnly;
  data.next.result = std::string(2000, 'r');
  EXPECT_THAT(world.Run({{"a", "work"}}).reason(), HasSubstr("2000 bytes"));
}

TEST_F(TransportLimitTest, ALongRefusalIsShortenedAndStaysARefusal) {
  data.next = Vote::StoredRefusal("no funds" + std::string(9000, '!'));
  const CommitReply reply = world.Commit("key", {{"a", "work"}});
  world.executor.RunUntilIdle();
  EXPECT_THAT(reply.status(),
              IsRefusal(ContainsRegex("^no funds!.*cut from 9008 to")));
  EXPECT_EQ(too_large, 0);
}

TEST_F(TransportLimitTest, ARefusalIsShortenedBetweenTwoCharacters) {
  for (const std::string start : {"", "1", "12"}) {
    std::string reason = start;
    for (int i = 0; i < 3000; ++i) reason += "\u20AC";
    data.next = Vote::StoredRefusal(reason);
    const CommitReply reply = world.Commit("key" + start, {{"a", "work"}});
    world.executor.RunUntilIdle();
    EXPECT_THAT(reply.status(), IsRefusal(HasSubstr("\u20AC... (cut from")));
  }
}

TEST_F(TransportLimitTest, ARequestWaitsUntilItsListOfCommitsFits) {
  data.apply_status = absl::UnavailableError("not yet");
  ASSERT_EQ(CommitsOfABurst(800), 800U);
  internal::RunOptions options;
  options.key = "single";
  const Answer single = world.Begin({{"a", "work"}}, options);
  const CommitReply repeated = world.Commit("repeated", {{"a", "work"}});
  world.executor.RunUntilIdle();
  EXPECT_THAT(single.reason(),
              ContainsRegex("800 unacknowledged commits.* 2... bytes"));
  EXPECT_FALSE(repeated.has_come());

  data.apply_status = absl::OkStatus();
  world.executor.AdvanceBy(absl::Seconds(10));
  EXPECT_EQ(repeated.status(), absl::OkStatus());
  EXPECT_EQ(too_large, 0);
}

TEST_F(TransportLimitTest, AMissingAddressIsNotTakenForALimit) {
  data.next.result = std::string(1000, 'r');
  const Answer answer = world.Begin({{"a", "work"}});
  has_address = false;  // The test's network delivers all the same.
  world.executor.RunUntilIdle();
  EXPECT_EQ(answer.decision(), Decision::kCommit) << answer.reason();
}

TEST_F(TransportLimitTest, ARefusedDecisionIsSentAndLogged) {
  data.apply_status = absl::UnavailableError("not yet");
  ASSERT_EQ(CommitsOfABurst(1), 1U);
  limit = 10;
  world.executor.AdvanceBy(absl::Seconds(5));
  EXPECT_GT(too_large, 0);
  EXPECT_THAT(events.Text(),
              ContainsRegex("message_refused.*decision.*\"a\".*no datagram"));

  limit = kDatagram;
  data.apply_status = absl::OkStatus();
  world.executor.AdvanceBy(absl::Minutes(1));
  EXPECT_THAT(data.committed, SizeIs(1));
}

TEST_F(TransportLimitTest, ADecisionWithoutAnAddressIsSentAndLogged) {
  data.apply_status = absl::UnavailableError("not yet");
  ASSERT_EQ(CommitsOfABurst(1), 1U);
  has_address = false;
  const uint64_t sent = world.bank->Counters().envelopes_sent;
  world.executor.AdvanceBy(absl::Seconds(5));
  EXPECT_GT(world.bank->Counters().envelopes_sent, sent);
  EXPECT_THAT(events.Text(), ContainsRegex("message_refused.*no address"));
}

TEST_F(TransportLimitTest, AHorizonIsSentWithoutAStatementThatIsTooLarge) {
  internal::SharedPeers peers{internal::PeerTable()};
  internal::Mailer mailer(&world.net, "other",
                          internal::Mailer::Peers::kParticipants);
  const PeerId self = peers.Intern("other#1");
  CommitStatement statement;
  statement.undecided.resize(1000);
  std::vector<std::string> payloads;
  world.net.on_send = [&](const Envelope& e) { payloads.push_back(e.payload); };
  const internal::Mailer::Sent sent = mailer.Send(
      {}, {{peers.Intern("b"), HorizonNotice{self, {1, 7}, statement}}}, peers,
      [] { return true; });
  EXPECT_THAT(payloads, ElementsAre(internal::PayloadOf(
                            HorizonNotice{self, {1, 7}}, peers)));
  EXPECT_THAT(sent.warnings, ElementsAre(HasSubstr("count of commits")));
}

TEST_F(TransportLimitTest, TheSearchFindsEachLimitAndThenOnlyConfirmsIt) {
  internal::RouteLimits limits(&world.net, "bank", nullptr);
  MonotonicTime now;
  const auto look_up_later = [&] {
    now = now + internal::RouteLimits::kKeepFor;
    questions = 0;
    return limits.Of("a", now).bytes;
  };
  constexpr size_t kMax = internal::RouteLimits::kBatchBytesMax;
  for (const size_t each : {size_t{0}, size_t{1}, kDatagram, kMax - 1, kMax}) {
    limit = each;
    EXPECT_EQ(look_up_later(), each);
    EXPECT_EQ(look_up_later(), each);
    EXPECT_EQ(questions, each == kMax ? 1 : 4);
  }
}

}  // namespace
}  // namespace transport_limit_test
}  // namespace trivet
