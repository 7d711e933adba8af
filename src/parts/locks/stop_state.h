// SPDX-License-Identifier: Apache-2.0
//
// StopState: decides when a function that runs under a lease, the work, must
// stop.
//
// The work must stop when its lease is lost or about to expire, or when Request
// is called. Poll checks the lease against the clock at each call, so its
// answer is correct even right after the process was paused. A timer for the
// lease is set only if the work calls WaitFor or OnStop.
//
// The work may itself wait for locks and run nested work. A stop ends the
// nested calls that are running at that time. Nested calls that start after the
// stop count as the work's clean-up. They end one ttl after the stop, or when
// the lease of an enclosing work is lost.
//
// Thread safety: thread-safe. Owned by a shared_ptr.

#ifndef TRIVET_SRC_PARTS_LOCKS_STOP_STATE_H_
#define TRIVET_SRC_PARTS_LOCKS_STOP_STATE_H_

#include <atomic>
#include <functional>
#include <memory>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/call_gate.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/lock/running_work.h"
#include "src/lock/stop_margin.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT StopState final
    : public WorkStop,
      public std::enable_shared_from_this<StopState> {
 public:
  using Callback = absl::AnyInvocable<void() &&>;

  explicit StopState(Executor* executor) : executor_(executor) {}

  // From Attach until Detach, requests a stop when `lease` has no more than
  // `margin` left, within the limits of StopMargin. Detach waits for running
  // callbacks and prevents later ones.
  void Attach(Lease* lease, absl::Duration margin, absl::Duration ttl);
  void Detach();

  // Replaces Attach for work that is nested in other work under the same lease.
  // `outer` is the StopState of the enclosing work.
  void AttachInside(StopState* outer);

  // Makes this work stop when `outer`, the enclosing work, stops. Call Follow
  // once, before the work starts.
  void Follow(std::shared_ptr<StopState> outer);

  absl::Status CheckLeases() override;
  MonotonicTime CleanUpEnd() override;
  bool MustEnd(MonotonicTime clean_up_end) override;
  void SetWait(std::function<void()> cancel,
               MonotonicTime clean_up_end) override;

  // Requests a stop and runs the callbacks.
  void Request();

  // Whether a stop has been requested, without checking the lease.
  bool requested();

  // Whether the stop was requested because the lease was about to expire, as
  // defined by Attach's `margin`.
  bool ran_out();

  // These methods implement HeldLock's StopRequested, SleepFor and OnStop. Poll
  // and WaitFor return true if the work must stop.
  bool Poll();
  bool WaitFor(absl::Duration duration);
  void OnStop(Callback callback);

 private:
  absl::Duration TimeLeft();
  void Watch();
  void StartWatching();
  void CancelWaitIfDue();
  std::shared_ptr<StopState> outer();

  Executor* const executor_;
  const ForkGuard fork_;
  CallGate gate_;
  std::atomic<bool> watched_{false};

  Mutex mu_;
  const Lease* lease_ ABSL_GUARDED_BY(mu_) = nullptr;
  StopMargin margin_ ABSL_GUARDED_BY(mu_);
  absl::Duration ttl_ ABSL_GUARDED_BY(mu_);
  bool requested_ ABSL_GUARDED_BY(mu_) = false;
  MonotonicTime stopped_at_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfiniteFuture();
  bool ran_out_ ABSL_GUARDED_BY(mu_) = false;
  std::shared_ptr<StopState> outer_ ABSL_GUARDED_BY(mu_);
  // The CleanUpEnd of `outer_` when this work began.
  MonotonicTime end_ ABSL_GUARDED_BY(mu_) = MonotonicTime::InfiniteFuture();
  std::function<void()> cancel_wait_ ABSL_GUARDED_BY(mu_);
  MonotonicTime wait_end_ ABSL_GUARDED_BY(mu_);
  std::weak_ptr<StopState> inner_ ABSL_GUARDED_BY(mu_);
  std::vector<Callback> callbacks_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_LOCKS_STOP_STATE_H_
