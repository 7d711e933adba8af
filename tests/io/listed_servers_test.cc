// SPDX-License-Identifier: Apache-2.0
//
// Several listed servers of which some hang or are unfit, and the log of that.

#include <sys/poll.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/adapters/etcd/etcd_cluster_choice.h"
#include "src/io/answer_timeout.h"
#include "src/io/background_log.h"
#include "src/io/dialer.h"
#include "src/io/poll_loop.h"
#include "tests/support/nonsense_server.h"
#include "tests/support/real_time.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
namespace listed_servers_test {
namespace {

using internal::Dialer;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using Kind = ConnectionEvent::Kind;

struct ListedServersTest : ::testing::Test {
  // Returns the next winner. Time passes only while nothing is under way.
  size_t Connect() {
    while (true) {
      const internal::PollLoop::Wait wait = dialer.Next();
      if (wait.fd < 0) {
        now = std::max(now, wait.until);
      } else {
        pollfd event{wait.fd, wait.events, 0};
        EXPECT_EQ(poll(&event, 1, 60'000), 1);
      }
      if (const auto winner = dialer.Advance(now, absl::Seconds(4)))
        return winner->endpoint;
    }
  }

  const NonsenseServer first{0, nullptr};
  const NonsenseServer second{0, nullptr};
  std::vector<Kind> events;
  Dialer dialer{
      "store",
      {{"127.0.0.1", first.port()}, {"127.0.0.1", second.port()}},
      Dialer::Goal::kSocket,
      {},
      [this](const ConnectionEvent& event) { events.push_back(event.kind); }};
  MonotonicTime now;
  const absl::Status down = absl::UnavailableError("down");
  const absl::Status refused = absl::UnauthenticatedError("wrong password");
};

TEST_F(ListedServersTest, ASlowServerGetsTheWholeTimeOutAfterTheOthers) {
  for (const int milliseconds : {250, 1000}) {
    for (const size_t server : {0U, 1U}) {
      ASSERT_EQ(Connect(), server);
      EXPECT_EQ(dialer.patience(), absl::Milliseconds(milliseconds));
      dialer.Postpone(now);
    }
  }
  EXPECT_EQ(Connect(), 0U);
  EXPECT_EQ(dialer.patience(), absl::InfiniteDuration());
}

TEST_F(ListedServersTest, AnErrorIsPermanentOnlyIfEveryServerHasOne) {
  for (const absl::Status& other : {down, refused}) {
    Connect();
    dialer.Rejected(refused, now);
    EXPECT_EQ(dialer.status(), absl::OkStatus());
    Connect();
    dialer.Rejected(other, now);
    EXPECT_EQ(dialer.status().code(), other.code());
    EXPECT_THAT(dialer.status().ToString(), HasSubstr("wrong password"));
  }
}

TEST_F(ListedServersTest, TheLogShowsChangesAndRepeatsNoError) {
  for (int round = 0; round < 3; ++round) {
    ASSERT_EQ(Connect(), 0U);
    dialer.Rejected(down, now);
    ASSERT_EQ(Connect(), 1U);
    dialer.Rejected(down, now);
  }
  for (int i = 0; i < 2; ++i) {
    Connect();
    dialer.Established();
    dialer.AvoidWinner();
    dialer.Lost(down, now);
  }
  EXPECT_THAT(events, ElementsAre(Kind::kServerSkipped, Kind::kServerSkipped,
                                  Kind::kConnected, Kind::kConnectionLost,
                                  Kind::kServerChanged, Kind::kConnectionLost));
}

TEST(BackgroundLogTest, ABlockedLogDelaysNothingAndDropsAreCounted) {
  Event proceed;
  SharedState state;
  std::vector<std::string> messages;
  ConnectionLog log = [&](const ConnectionEvent& event) {
    proceed.Wait();
    state.Update([&] { messages.push_back(event.message); });
  };
  ASSERT_EQ(internal::MoveToBackground(&log), absl::OkStatus());
  for (int i = 0; i < 1007; ++i) log({Kind::kConnected, "early"});
  proceed.Notify();
  ASSERT_TRUE(state.WaitFor([&] { return messages.size() == 1000; }));
  log({Kind::kConnected, "late"});
  log = nullptr;  // Waits for the call.
  EXPECT_THAT(messages.back(),
              HasSubstr("late (7 earlier events were dropped"));
}

TEST(AnswerTimeoutTest, ASlowServerGetsTheWholeTimeOutAfterOneShortOne) {
  const auto at = [](int seconds) {
    return MonotonicTime::FromOrigin(absl::Seconds(seconds));
  };
  internal::AnswerTimeout timeout(absl::Seconds(5));
  timeout.Shorten(absl::Seconds(2), at(0));
  EXPECT_EQ(timeout.At(at(2)), absl::Seconds(2));
  timeout.OnConnectionLost(at(2));
  timeout.Shorten(absl::Seconds(2), at(3));
  EXPECT_EQ(timeout.At(at(3)), absl::Seconds(5));
  timeout.Shorten(absl::Seconds(2), at(10));
  EXPECT_EQ(timeout.At(at(10)), absl::Seconds(2));
  EXPECT_EQ(timeout.At(at(14)), absl::Seconds(5));
}

TEST(EtcdClusterChoiceTest, OnlyAMajorityChoosesOrReplacesACluster) {
  internal::EtcdClusterChoice choice(3);
  EXPECT_FALSE(choice.Admit("c", 9));
  EXPECT_FALSE(choice.Admit("a", 7));
  EXPECT_THAT(choice.Close().ToString(),
              HasSubstr("a in cluster 7; c in cluster 9"));
  EXPECT_FALSE(choice.Admit("a", 7));
  EXPECT_EQ(choice.Close(), absl::OkStatus());  // The others are down.
  EXPECT_TRUE(choice.Admit("a", 7));
  EXPECT_FALSE(choice.Admit("c", 9));
  EXPECT_FALSE(choice.Admit("c", 9));
  EXPECT_TRUE(choice.Admit("b", 9));
}

}  // namespace
}  // namespace listed_servers_test
}  // namespace trivet
