// SPDX-License-Identifier: Apache-2.0
//
// ZooKeeperClient: asks what the leases want to know, in a session that is
// begun when it is needed and ended when nobody has needed it for its timeout.
//
//   any thread --Do--> [leases] --questions--> ZooKeeperConnection --> server
//   calls without a lock <--+                       |
//   loop's thread ----------+<------answers---------+
//
// While a lease is held or awaited, it regularly sends a write that goes
// through a majority of the servers. That proves how long the session lives.
// While idle, it keeps session and connection alive with reads.
//
// What is asked while there is no connection waits, until there is no hope of
// one right now.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_CLIENT_H_
#define TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_CLIENT_H_

#include <cstddef>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/zookeeper/session_life.h"
#include "src/adapters/zookeeper/zookeeper_connection.h"
#include "src/adapters/zookeeper/zookeeper_leases.h"
#include "src/adapters/zookeeper/zookeeper_question.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

class ZooKeeperClient final : public PollLoop::Client {
 public:
  // Both must outlive it.
  ZooKeeperClient(const ZooKeeperOptions* options, PollLoop* loop);

  // Ends the session, and answers all that waits and all that is asked from
  // then on with kUnavailable. REQUIRES: the loop has stopped.
  void Close();

  // Lets `act` ask something of the leases.
  void Do(absl::FunctionRef<void(ZooKeeperLeases*)> act);

  PollLoop::Wait Next() override;
  void Ready(int events) override;

 private:
  using Calls = std::vector<absl::AnyInvocable<void() &&>>;
  using Progress = ZooKeeperConnection::Progress;
  using Farewell = ZooKeeperConnection::Farewell;

  MonotonicTime PassTime() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  Calls Settle() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Ask(ZooKeeperQuestion question) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Pulse() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  MonotonicTime PulseDue() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Hear(Progress progress) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void FailUnsent(const absl::Status& why) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  Farewell Leave() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool IsUnused() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  MonotonicTime OverAt() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  PollLoop::Wait WhatToWaitFor() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const ZooKeeperOptions& options_;
  PollLoop* const loop_;

  absl::Mutex mu_;
  absl::Status closed_ ABSL_GUARDED_BY(mu_);
  ZooKeeperLeases leases_ ABSL_GUARDED_BY(mu_);
  ZooKeeperConnection connection_ ABSL_GUARDED_BY(mu_);
  std::vector<ZooKeeperQuestion> unsent_ ABSL_GUARDED_BY(mu_);
  bool needed_ ABSL_GUARDED_BY(mu_) = false;  // A session, or one soon.
  MonotonicTime used_at_ ABSL_GUARDED_BY(mu_);
  PollLoop::Wait waits_ ABSL_GUARDED_BY(mu_);  // The loop.

  SessionLife life_ ABSL_GUARDED_BY(mu_);
  size_t pulses_ ABSL_GUARDED_BY(mu_) = 0;  // Unanswered, of both kinds.
  MonotonicTime write_due_ ABSL_GUARDED_BY(mu_);
  MonotonicTime read_due_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_CLIENT_H_
