// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/zookeeper/zookeeper_lock_backend.h"

#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/io/poll_loop.h"
#include "tests/adapters/zookeeper/servers/zookeeper_test_support.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/servers/zookeeper_servers.h"
#include "tests/support/fork.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace zookeeper_lock_backend_test {
namespace {

using internal::PollLoop;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr absl::Duration kTtl = absl::Seconds(15);

class ZooKeeperLockBackendTest : public ::testing::Test {
 protected:
  ZooKeeperServers servers_;
  const LeaseKey a_ = {"job", "lease a", "host a"};
  const LeaseKey b_ = {"job", "lease b", "host b"};
};

TEST_F(ZooKeeperLockBackendTest, SaysNothing) {
  ::testing::internal::CaptureStderr();
  ::testing::internal::CaptureStdout();
  {
    const auto backend = Open(At(servers_.ports()));
    EXPECT_NE(TokenOf(Acquire(backend.get(), a_, kTtl)), 0U);
    servers_.Kill();
    EXPECT_FALSE(Renew(backend.get(), a_, kTtl).ok());
  }
  EXPECT_EQ(::testing::internal::GetCapturedStderr(), "");
  EXPECT_EQ(::testing::internal::GetCapturedStdout(), "");
}

TEST_F(ZooKeeperLockBackendTest, WritesSignsOfLifeOnlyWhileALeaseNeedsThem) {
  const auto number = [&](const char* command, const std::string& name) {
    const std::string text = servers_.Ask(command);
    // The connection that asks has no session, and so no "sid".
    const size_t at = text.rfind(name, text.find("sid="));
    return std::stoll(text.substr(at + name.size()), nullptr, 0);
  };
  // Counts the transactions during the session's next `requests` requests.
  const auto writes_during = [&](int requests) {
    const auto before = number("srvr", "Zxid: ");
    const auto goal = number("cons", "sent=") + requests;
    for (int i = 0; i < 600 && number("cons", "sent=") < goal; ++i) {
      poll(nullptr, 0, 100);
    }
    return number("srvr", "Zxid: ") - before;
  };
  const auto backend = Open(At(servers_.ports()));
  EXPECT_NE(TokenOf(Acquire(backend.get(), a_, kTtl)), 0U);
  EXPECT_GE(writes_during(3), 2);  // One is the sweeper's read.
  EXPECT_TRUE(Release(backend.get(), a_).ok());
  {  // The server removes the empty container, at a time of its own.
    const RawZooKeeper raw(servers_.port());
    ASSERT_TRUE(Eventually([&] {
      return zoo_exists(raw.get(), "/trivet/job", 0, nullptr) == ZNONODE;
    }));
  }
  writes_during(1);
  EXPECT_EQ(writes_during(4), 0);
  const Granted granted = Acquire(backend.get(), b_, kTtl);
  ASSERT_NE(TokenOf(granted), 0U);
  EXPECT_GE((*granted)->granted_ttl, kTtl);
}

TEST_F(ZooKeeperLockBackendTest, WithoutAServerItFailsAndSaysWhich) {
  servers_.Kill();
  const auto backend = Open(At(servers_.ports()));
  const absl::Status status = Acquire(backend.get(), a_, kTtl).status();
  EXPECT_TRUE(absl::IsUnavailable(status)) << status;
  EXPECT_THAT(std::string(status.message()),
              HasSubstr("127.0.0.1:" + std::to_string(servers_.port())));
  servers_.Start();
  EXPECT_NE(TokenOf(AcquireAtLast(backend.get(), a_, kTtl)), 0U);
}

TEST_F(ZooKeeperLockBackendTest, OneServerThatAnswersIsEnough) {
  ZooKeeperOptions options = At({FreePort(), servers_.port(), FreePort()});
  for (int i = 0; i < 5; ++i) {  // Whoever of them is asked first.
    const auto backend = Open(options);
    EXPECT_NE(TokenOf(Acquire(backend.get(), a_, kTtl)), 0U);
  }
}

TEST_F(ZooKeeperLockBackendTest, AHostThatHasNoAddressIsTold) {
  ZooKeeperOptions options;
  options.servers = {"no-such-host.invalid:2181"};
  const absl::Status status = Acquire(Open(options).get(), a_, kTtl).status();
  EXPECT_TRUE(absl::IsUnavailable(status)) << status;
  EXPECT_THAT(std::string(status.message()), HasSubstr("no-such-host.invalid"));
}

TEST_F(ZooKeeperLockBackendTest, ARestartedServerFindsTheSameLease) {
  const auto backend = Open(At(servers_.ports()));
  const uint64_t token = TokenOf(Acquire(backend.get(), a_, kTtl));
  EXPECT_NE(token, 0U);
  servers_.Kill();
  servers_.Start();
  EXPECT_EQ(TokenOf(AcquireAtLast(backend.get(), a_, kTtl)), token)
      << servers_.process().said();
  EXPECT_EQ(TokenOf(Renew(backend.get(), a_, kTtl)), token);
}

// The place was taken, and nobody has heard of it.
TEST_F(ZooKeeperLockBackendTest, AGrantWhoseAnswerWasLostIsFoundAgain) {
  TcpProxy proxy(servers_.port());
  const RawZooKeeper raw(servers_.port());
  const auto backend = Open(At({proxy.port()}));
  EXPECT_NE(TokenOf(Acquire(backend.get(), {"other", "x", ""}, kTtl)), 0U);
  EXPECT_EQ(zoo_create(raw.get(), "/trivet/job", "", 0, &ZOO_OPEN_ACL_UNSAFE,
                       ZOO_PERSISTENT, nullptr, 0),
            ZOK);
  proxy.Hold(false, true);
  Awaiter<Granted> answer;
  backend->Acquire(a_, kTtl, MonotonicTime::InfiniteFuture(), answer.Done());
  while (raw.ChildrenOf("/trivet/job").empty()) {
  }
  proxy.Cut();
  proxy.Hold(false, false);
  EXPECT_TRUE(absl::IsUnavailable(answer.Wait().status()));
  EXPECT_NE(TokenOf(Acquire(backend.get(), a_, kTtl)), 0U);
  EXPECT_EQ(raw.ChildrenOf("/trivet/job").size(), 1U);
  EXPECT_TRUE(*Release(backend.get(), a_));
  EXPECT_EQ(raw.ChildrenOf("/trivet/job").size(), 0U);
}

TEST_F(ZooKeeperLockBackendTest, WhoIsCutOffLosesItsLeaseAndNotBefore) {
  TcpProxy proxy(servers_.port());
  ZooKeeperOptions options = At({proxy.port()});
  options.session_timeout = absl::Seconds(2);
  const auto cut_off = Open(options);
  const auto other = Open(At(servers_.ports()));
  EXPECT_NE(TokenOf(Acquire(cut_off.get(), a_, absl::Seconds(1))), 0U);
  const MonotonicTime renewed_at = PollLoop::Now();
  const Granted granted = RenewWhenUp(cut_off.get(), a_, absl::Seconds(1));
  proxy.Hold(true, true);
  ASSERT_NE(TokenOf(granted), 0U);
  // After a slow reply, so short a session is proven to last for less.
  EXPECT_LE((*granted)->granted_ttl, absl::Seconds(1));
  EXPECT_GT(TokenOf(AcquireAtLast(other.get(), b_, kTtl)), TokenOf(granted));
  EXPECT_GE(PollLoop::Now(), renewed_at + (*granted)->granted_ttl);
  proxy.Cut();
  proxy.Hold(false, false);
  EXPECT_EQ(TokenOf(RenewWhenUp(cut_off.get(), a_, absl::Seconds(1))), 0U);
  EXPECT_EQ(TokenOf(Acquire(cut_off.get(), a_, absl::Seconds(1))), 0U);
  EXPECT_TRUE(*Release(other.get(), b_));
  EXPECT_NE(TokenOf(AcquireAtLast(cut_off.get(), a_, absl::Seconds(1))), 0U);
}

TEST_F(ZooKeeperLockBackendTest, WhoWaitsForADeadProcessIsWoken) {
  ZooKeeperOptions options = At(servers_.ports());
  options.session_timeout =
      absl::Seconds(10);  // The waiter must queue in time.
  int ends[2];
  ASSERT_EQ(pipe(ends), 0);
  const pid_t child = fork();
  if (child == 0) {
    const auto backend = Open(options);
    const char got =
        TokenOf(AcquireAtLast(backend.get(), a_, absl::Seconds(5))) != 0;
    if (write(ends[1], &got, 1) == 1) pause();
    ExitChild(1);
  }
  close(ends[1]);
  char got = 0;
  EXPECT_EQ(read(ends[0], &got, 1), 1);
  close(ends[0]);
  EXPECT_EQ(got, 1);
  kill(child, SIGKILL);
  waitpid(child, nullptr, 0);
  const auto backend = Open(At(servers_.ports()));
  EXPECT_EQ(TokenOf(Acquire(backend.get(), b_, kTtl)), 0U);
  Event hint;
  backend->AwaitRelease(b_, [&] { hint.Notify(); });
  EXPECT_TRUE(hint.Wait());
  EXPECT_NE(TokenOf(Acquire(backend.get(), b_, kTtl)), 0U);
}

// The folder goes within 100 ms, and with it the numbers of places.
TEST_F(ZooKeeperLockBackendTest, TokensRiseThoughTheLineWasRemoved) {
  const auto backend = Open(At(servers_.ports()));
  const RawZooKeeper raw(servers_.port());
  uint64_t last = 0;
  for (int i = 0; i < 3; ++i) {
    const uint64_t token = TokenOf(Acquire(backend.get(), a_, kTtl));
    EXPECT_GT(token, last);
    last = token;
    EXPECT_THAT(
        raw.ChildrenOf("/trivet/job"),
        ::testing::ElementsAre(::testing::EndsWith("-lock-0000000000")));
    EXPECT_TRUE(*Release(backend.get(), a_));
    while (!raw.ChildrenOf("/trivet").empty()) {
    }
  }
}

TEST_F(ZooKeeperLockBackendTest, OfTwentyWaitersOneIsWokenAtATime) {
  const auto backend = Open(At(servers_.ports()));
  const auto other = Open(At(servers_.ports()));
  EXPECT_NE(TokenOf(Acquire(other.get(), a_, kTtl)), 0U);
  SharedState state;
  std::vector<std::string> woken;
  std::vector<LeaseKey> keys;
  for (int i = 0; i < 20; ++i) {
    keys.push_back({"job", absl::StrCat("lease ", i), "host"});
  }
  for (const LeaseKey& key : keys) {
    EXPECT_EQ(TokenOf(Acquire(backend.get(), key, kTtl)), 0U);
    backend->AwaitRelease(
        key, [&] { state.Update([&] { woken.push_back(key.lease_id); }); });
  }
  EXPECT_TRUE(*Release(other.get(), a_));
  for (const LeaseKey& key : keys) {
    EXPECT_TRUE(state.WaitFor([&] { return !woken.empty(); }));
    EXPECT_NE(TokenOf(Acquire(backend.get(), key, kTtl)), 0U);
    state.Update([&] {
      EXPECT_THAT(woken, ::testing::ElementsAre(key.lease_id));
      woken.clear();
    });
    EXPECT_TRUE(*Release(backend.get(), key));
  }
}

TEST_F(ZooKeeperLockBackendTest, AServerThatAllowsShortSessionsGrantsLess) {
  const absl::Duration allowed = absl::Minutes(1);  // By the tests' servers.
  ZooKeeperOptions options = At(servers_.ports());
  options.session_timeout = 10 * allowed;
  const MonotonicTime begin = PollLoop::Now();
  const auto backend = Open(options);
  const Granted granted = AcquireAtLast(backend.get(), a_, 5 * allowed);
  ASSERT_NE(TokenOf(granted), 0U);
  // The session counts from before the handshake, however long that takes.
  const absl::Duration elapsed = PollLoop::Now() - begin;
  EXPECT_GE((*granted)->granted_ttl, 0.99 * allowed - elapsed);
  EXPECT_LT((*granted)->granted_ttl, allowed);
  EXPECT_THAT(
      backend->SafetyWarnings(),
      ::testing::ElementsAre(::testing::HasSubstr("maxSessionTimeout=600000")));
}

TEST_F(ZooKeeperLockBackendTest, ASessionThatNobodyNeedsIsEnded) {
  ZooKeeperOptions options = At(servers_.ports());
  options.session_timeout = absl::Seconds(2);
  const auto backend = Open(options);
  const absl::Duration ttl = absl::Seconds(1);
  const auto has_sessions = [this] {  // It lists their numbers.
    return absl::StrContains(servers_.Ask("dump"), "\t0x");
  };
  bool seen = false;  // On a busy machine the session may end before the look.
  for (int tries = 0; tries < 20 && !seen; ++tries) {
    ASSERT_NE(TokenOf(AcquireAtLast(backend.get(), a_, ttl)), 0U);
    seen = has_sessions();
  }
  EXPECT_TRUE(seen);
  Release(backend.get(), a_).IgnoreError();  // Otherwise it expires.
  while (has_sessions()) {
  }
  EXPECT_NE(TokenOf(AcquireAtLast(backend.get(), a_, ttl)), 0U);
}

TEST_F(ZooKeeperLockBackendTest, L8_AForkedChildAsksForNothing) {
  const auto backend = Open(At(servers_.ports()));
  EXPECT_NE(TokenOf(Acquire(backend.get(), a_, kTtl)), 0U);
  EXPECT_TRUE(InChild([&] {
    return absl::IsFailedPrecondition(Renew(backend.get(), a_, kTtl).status());
  }));
  EXPECT_NE(TokenOf(Renew(backend.get(), a_, kTtl)), 0U);
}

TEST_F(ZooKeeperLockBackendTest, AReleaseLeavesASilentServerEarly) {
  TcpProxy proxy(servers_.port());
  const auto backend = Open(At({proxy.port()}));
  EXPECT_NE(TokenOf(Acquire(backend.get(), a_, kTtl)), 0U);
  proxy.Forget(/*idle_only=*/false);
  EXPECT_THAT(Release(backend.get(), a_).status().ToString(),
              HasSubstr("for 2s"));
  EXPECT_TRUE(Eventually([&] { return Release(backend.get(), a_).ok(); }));
  EXPECT_NE(TokenOf(Acquire(backend.get(), b_, kTtl)), 0U);
}

TEST_F(ZooKeeperLockBackendTest, IsDestroyedThoughNobodyAnswers) {
  auto backend = Open(At(servers_.ports()));
  EXPECT_NE(TokenOf(Acquire(backend.get(), a_, kTtl)), 0U);
  servers_.process().Pause();
  Awaiter<Granted> answer;
  backend->Renew(a_, kTtl, MonotonicTime::InfiniteFuture(), answer.Done());
  backend.reset();
  EXPECT_TRUE(answer.IsReady());
  EXPECT_TRUE(absl::IsUnavailable(answer.Wait().status()));
  servers_.process().Continue();
}

TEST_F(ZooKeeperLockBackendTest, WhoIsDestroyedTellsNobodyWhoWaits) {
  const auto other = Open(At(servers_.ports()));
  auto backend = Open(At(servers_.ports()));
  EXPECT_NE(TokenOf(Acquire(other.get(), a_, kTtl)), 0U);
  EXPECT_EQ(TokenOf(Acquire(backend.get(), b_, kTtl)), 0U);
  bool told = false;
  backend->AwaitRelease(b_, [&] { told = true; });
  backend.reset();
  EXPECT_FALSE(told);
}

TEST_F(ZooKeeperLockBackendTest, WhatIsMadeWithAPasswordIsForNobodyElse) {
  ZooKeeperOptions options = At(servers_.ports());
  const auto stranger = Open(options);
  options.username = "me";
  options.password = "wr0ng";
  const auto liar = Open(options);
  options.password = "s3cret";
  const auto mine = Open(options);
  const auto also_mine = Open(options);
  EXPECT_NE(TokenOf(Acquire(mine.get(), a_, kTtl)), 0U);
  EXPECT_EQ(TokenOf(Acquire(also_mine.get(), b_, kTtl)), 0U);
  for (ZooKeeperLockBackend* const other : {stranger.get(), liar.get()}) {
    const absl::Status status = Acquire(other, b_, kTtl).status();
    EXPECT_TRUE(absl::IsPermissionDenied(status)) << status;
    EXPECT_THAT(std::string(status.message()), Not(HasSubstr("wr0ng")));
  }
  const RawZooKeeper raw(servers_.port());
  EXPECT_EQ(raw.ChildrenOf("/trivet").size(), 0U);
  EXPECT_NE(zoo_delete(raw.get(), "/trivet/job", -1), ZOK);
}

TEST_F(ZooKeeperLockBackendTest, ForeignNodesAreRespectedAndNotShownAsOurs) {
  const auto backend = Open(At(servers_.ports()));
  const RawZooKeeper raw(servers_.port());
  EXPECT_NE(TokenOf(Acquire(backend.get(), a_, kTtl)), 0U);
  char theirs[100];
  EXPECT_EQ(zoo_create(raw.get(), "/trivet/job/0a1b__lock__", "them", 4,
                       &ZOO_OPEN_ACL_UNSAFE, ZOO_EPHEMERAL_SEQUENTIAL, theirs,
                       sizeof theirs),
            ZOK);
  EXPECT_TRUE(*Release(backend.get(), a_));
  EXPECT_EQ(TokenOf(Acquire(backend.get(), b_, kTtl)), 0U);
  Awaiter<absl::StatusOr<std::optional<LeaseHolder>>> holder;
  backend->Inspect(b_, MonotonicTime::InfiniteFuture(), holder.Done());
  const auto shown = holder.Wait();
  ASSERT_TRUE(shown.ok() && shown->has_value());
  EXPECT_EQ((*shown)->owner, "");
  EXPECT_EQ((*shown)->token.value, 0U);
  EXPECT_EQ(zoo_delete(raw.get(), theirs, -1), ZOK);
  EXPECT_NE(TokenOf(Acquire(backend.get(), b_, kTtl)), 0U);
}

TEST_F(ZooKeeperLockBackendTest, SomebodyElsesNodeIsLeftAlone) {
  const RawZooKeeper raw(servers_.port());
  EXPECT_EQ(zoo_create(raw.get(), "/trivet", "x", 1, &ZOO_OPEN_ACL_UNSAFE,
                       ZOO_EPHEMERAL, nullptr, 0),
            ZOK);
  const auto backend = Open(At(servers_.ports()));
  const absl::Status status = Acquire(backend.get(), a_, kTtl).status();
  EXPECT_TRUE(absl::IsDataLoss(status)) << status;
}

// The session of a client counts from what its server told the leader last.
TEST(ZooKeeperEnsembleTest, ALeaseOutlivesTheServerThatRenewedIt) {
  ZooKeeperServers servers(3);
  const std::optional<size_t> leader = servers.Leader();
  ASSERT_TRUE(leader.has_value());
  const size_t follower = (*leader + 1) % 3;
  const LeaseKey a = {"job", "lease a", "host a"};
  const LeaseKey b = {"job", "lease b", "host b"};
  const auto other = Open(At({servers.port(*leader)}));
  ZooKeeperOptions options = At({servers.port(follower)});
  options.session_timeout = absl::Seconds(4);
  const auto backend = Open(options);
  const absl::Duration ttl = options.session_timeout / 2;
  const uint64_t token = TokenOf(Acquire(backend.get(), a, ttl));
  MonotonicTime renewed_at;
  // At any time between two of its questions.
  for (int i = 0; i < 37; ++i) {
    renewed_at = PollLoop::Now();
    const Granted renewed = RenewWhenUp(backend.get(), a, ttl);
    ASSERT_EQ(TokenOf(renewed), token);
    EXPECT_EQ((*renewed)->granted_ttl, ttl);
  }
  servers.Kill(follower);  // Nobody else is known to the client.
  EXPECT_GT(TokenOf(AcquireAtLast(other.get(), b, kTtl)), token);
  EXPECT_GE(PollLoop::Now(), renewed_at + ttl);
}

TEST(ZooKeeperOptionsTest, WhatIsOutOfBoundsIsRefusedByName) {
  const auto error = [](const ZooKeeperOptions& options) {
    return std::string(ZooKeeperLockBackend::Open(options).status().message());
  };
  ZooKeeperOptions options;
  options.servers = {};
  EXPECT_EQ(error(options), "ZooKeeperOptions.servers is empty");
  for (const char* const server :
       {"", "h", "h:", ":1", "h:0", "h:65536", "h:1x", "h:1/x", "h:1,i:1",
        "h: 1", "h:+1"}) {
    options.servers = {"h:1", server};
    EXPECT_THAT(error(options), HasSubstr("ZooKeeperOptions.servers is \""))
        << server;
  }
  for (const char* const base : {"", "a", "/a/", "//a", "/a/../b", "/.",
                                 "/zookeeper", "/zookeeper/a", "/a\n"}) {
    options = {};
    options.base = base;
    EXPECT_THAT(error(options), HasSubstr("ZooKeeperOptions.base is ")) << base;
  }
  options = {};
  options.username = "me";
  EXPECT_THAT(error(options), HasSubstr("only one of username and password"));
  options.password = "geheim";
  options.username = "m:e";
  EXPECT_THAT(error(options), HasSubstr("ZooKeeperOptions.username has a ':'"));
  EXPECT_THAT(error(options), Not(HasSubstr("geheim")));
  options = {};
  options.session_timeout = absl::Milliseconds(99);
  EXPECT_EQ(error(options),
            "ZooKeeperOptions.session_timeout is 99ms; it must be "
            "100ms to 1h");
  options = {};
  options.sasl = true;
  EXPECT_TRUE(
      absl::IsUnimplemented(ZooKeeperLockBackend::Open(options).status()));
  const auto backend = Open({});
  EXPECT_EQ(Acquire(backend.get(), {"job", "a", ""}, absl::Seconds(21))
                .status()
                .message(),
            "ttl is 21s; it must be 1ms to 20s, half of session_timeout; raise "
            "that option in the URL or in ZooKeeperOptions");
}

}  // namespace
}  // namespace zookeeper_lock_backend_test
}  // namespace trivet
