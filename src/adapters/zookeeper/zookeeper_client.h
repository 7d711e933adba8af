// SPDX-License-Identifier: Apache-2.0
//
// ZooKeeperClient: runs ZooKeeperLeases over a ZooKeeperConnection. It starts a
// session on demand and closes it after at most one session timeout without
// use.
//
//   any thread --Do--> [leases] --requests--> ZooKeeperConnection --> server
//   callbacks, unlocked <---+                       |
//   loop's thread ----------+<------responses-------+
//
// While a lease is held or awaited, the heartbeats are writes that go through a
// quorum. They prove how long the session will last. While the client is idle,
// the heartbeats are reads.
//
// Without a connection, requests wait until there is one or until
// ZooKeeperConnection::ConnectError reports an error.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_CLIENT_H_
#define TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_CLIENT_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/adapters/zookeeper/password_reload.h"
#include "src/adapters/zookeeper/session_life.h"
#include "src/adapters/zookeeper/zookeeper_connection.h"
#include "src/adapters/zookeeper/zookeeper_leases.h"
#include "src/adapters/zookeeper/zookeeper_request.h"
#include "src/internal/mutex.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ZooKeeperClient final : public PollLoop::Client {
 public:
  explicit ZooKeeperClient(const ZooKeeperOptions& options);

  // Stops the thread, fails all calls with kUnavailable and closes the session.
  ~ZooKeeperClient();

  // Starts the thread. Call once, before anything else.
  absl::Status Start() { return loop_.Start({this, &reload_}); }

  uint64_t progress() const { return loop_.progress().count(); }

  std::vector<std::string> Warnings();

  // Calls `act` under the mutex, and then carries out the leases' effects.
  void Do(absl::FunctionRef<void(ZooKeeperLeases*)> act);

  // Call it before Do. See AnswerTimeout::Shorten.
  void ShortenTimeout(absl::Duration limit);
  void ShortenTimeoutForRelease();

  // After a call is denied, start this reload and then repeat the call once. If
  // the password has changed, the client has reconnected by the time the reload
  // ends.
  PasswordReload& password_reload() { return reload_; }

  // Sends `requests` together and blocks for their responses. Ignores their
  // `done`. If one is denied, it may send all of them again with a new
  // password. REQUIRES: not on the loop's thread.
  std::vector<ZooKeeperResponse> Call(
      const std::vector<ZooKeeperRequest>& requests);

  PollLoop::Wait Next() override;
  void Ready(int events) override;

 private:
  using Callbacks = std::vector<absl::AnyInvocable<void() &&>>;
  using Progress = ZooKeeperConnection::Progress;
  using PendingClose = ZooKeeperConnection::PendingClose;

  std::vector<ZooKeeperResponse> CallOnce(
      const std::vector<ZooKeeperRequest>& requests);
  absl::Status AwaitPasswordReload();
  void UsePassword(const std::string& password);
  MonotonicTime PassTime() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  Callbacks ApplyEffects() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Send(ZooKeeperRequest request) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void SendHeartbeatIfDue() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  MonotonicTime HeartbeatDue() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void HandleHandshake(MonotonicTime dialed_at)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void HandleProgress(Progress progress) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void FailUnsent(const absl::Status& why) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  PendingClose AbandonSession() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool IsIdle() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    return leases_.IsIdle() && calls_ == 0;
  }
  bool IsUnused() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  MonotonicTime AbandonAt() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  PollLoop::Wait ComputeWait() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const ZooKeeperOptions options_;
  PollLoop loop_;
  PasswordReload reload_;

  Mutex mu_;
  absl::Status closed_ ABSL_GUARDED_BY(mu_);
  ZooKeeperLeases leases_ ABSL_GUARDED_BY(mu_);
  ZooKeeperConnection connection_ ABSL_GUARDED_BY(mu_);
  std::vector<ZooKeeperRequest> unsent_ ABSL_GUARDED_BY(mu_);
  size_t calls_ ABSL_GUARDED_BY(mu_) = 0;  // Threads inside Call.
  bool needs_session_ ABSL_GUARDED_BY(mu_) = false;
  MonotonicTime used_at_ ABSL_GUARDED_BY(mu_);
  PollLoop::Wait loop_wait_ ABSL_GUARDED_BY(mu_);  // Last returned by Next.

  absl::Duration granted_timeout_ ABSL_GUARDED_BY(mu_) =
      absl::InfiniteDuration();
  SessionLife life_ ABSL_GUARDED_BY(mu_);
  size_t heartbeats_ ABSL_GUARDED_BY(mu_) = 0;  // In flight.
  MonotonicTime write_due_ ABSL_GUARDED_BY(mu_);
  MonotonicTime read_due_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_CLIENT_H_
