// SPDX-License-Identifier: Apache-2.0
//
// EtcdLockBackend on a cluster of three, whose members end and stand still.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/etcd/etcd_test_support.h"
#include "tests/servers/etcd_server.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/etcd/etcd_fence.h"
#include "trivet/adapters/etcd/etcd_lock_backend.h"
#include "trivet/adapters/etcd/etcd_log_store.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/adapters/etcd/etcd_versioned_store.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace etcd_cluster_test {
namespace {

constexpr absl::Duration kTtl = absl::Seconds(8);

class EtcdClusterTest : public ::testing::Test {
 protected:
  EtcdClusterTest() {
    options_.answer_timeout = absl::Seconds(1);
    backend_ = Open(options_);
  }

  EtcdServer server_{3};
  EtcdOptions options_ = At(server_);
  std::unique_ptr<EtcdLockBackend> backend_;
  const std::unique_ptr<ThreadExecutor> executor_ = *ThreadExecutor::Create();
  const LeaseKey key_ = {"job", "lease", "host"};
};

// Whichever it was connected to.
TEST_F(EtcdClusterTest, AnEndpointThatEndsIsReplacedWithinAQuestion) {
  const uint64_t token =
      TokenOf(AcquireWhenUp(backend_.get(), key_, absl::Minutes(1)));
  EXPECT_NE(token, 0U);
  const int leader = server_.Leader();
  for (int member = 0; member < 3; ++member) {
    if (member == leader) continue;  // Its end takes longer, for all.
    server_.Kill(member);
    EXPECT_EQ(TokenOf(Renew(backend_.get(), key_, absl::Minutes(1))), token);
    server_.Start(member);
  }
}

// These writes must not be repeated once sent. Each client is connected to one
// of the followers, so the loop stops its member at least once. The leader
// stays, because an idle client would find the fault by itself during an
// election.
TEST_F(EtcdClusterTest, AWriteThatWasNeverSentGoesToTheNextMember) {
  const int leader = server_.Leader();
  const std::vector<int> followers = {(leader + 1) % 3, (leader + 2) % 3};
  const auto port = [&](int member) {
    return server_.ports()[static_cast<size_t>(member)];
  };
  const EtcdOptions options = At({port(followers[0]), port(followers[1])});
  const auto log = CreateEtcdLog(options, "bank").value();
  const auto registers = EtcdVersionedStore::Open(options).value();
  const auto fence = EtcdFence::Open(options).value();
  const Epoch epoch =
      log->Claim(0, [](auto, auto) { return absl::OkStatus(); }).value();
  const auto write_to_each = [&](const std::string& key) {
    Awaiter<absl::StatusOr<LogIndex>> appended;
    log->Append(epoch, {key}, Durability::kForced, appended.Done());
    EXPECT_EQ(appended.Wait().status(), absl::OkStatus());
    Awaiter<absl::StatusOr<uint64_t>> set;
    registers->CompareAndSet(key, 0, "value", set.Done());
    EXPECT_EQ(set.Wait().status(), absl::OkStatus());
    FencingToken token;
    token.value = 1;
    EXPECT_EQ(fence->Write("fence", token, {{key, "value"}}), absl::OkStatus());
  };
  write_to_each("first");
  for (const int member : followers) {
    const auto witness = EtcdFence::Open(At(std::vector{port(member)})).value();
    ASSERT_EQ(witness->Read("first").status(), absl::OkStatus());
    server_.Kill(member);
    // By then gRPC has seen the ends of this member's connections.
    Eventually([&] {
      return absl::StrContains(witness->Read("first").status().message(),
                               "Connection refused");
    });
    write_to_each(std::to_string(member));
    server_.Start(member);
  }
}

// A lease of etcd's that is kept alive ends here: because the members ask whom
// they take for the leader, or because that one ends it when it goes on.
TEST_F(EtcdClusterTest, ALeaseSurvivesALeaderThatWasStopped) {
  const uint64_t token = TokenOf(Acquire(backend_.get(), key_, kTtl));
  EXPECT_NE(token, 0U);
  const int leader = server_.Leader();
  MonotonicTime valid_until = executor_->Now() + kTtl;
  const auto renew_for = [&](absl::Duration duration) {
    const MonotonicTime end = executor_->Now() + duration;
    while (executor_->Now() < end) {
      const MonotonicTime asked_at = executor_->Now();
      const Granted granted = Renew(backend_.get(), key_, kTtl);
      if (granted.ok()) {
        ASSERT_EQ(TokenOf(granted), token);
        valid_until = asked_at + kTtl;
      }
      ASSERT_LT(executor_->Now(), valid_until) << granted.status();
    }
  };
  server_.Pause(leader);
  renew_for(kTtl + absl::Seconds(3));
  server_.Continue(leader);
  renew_for(absl::Seconds(3));
}

}  // namespace
}  // namespace etcd_cluster_test
}  // namespace trivet
