// SPDX-License-Identifier: Apache-2.0
//
// StopState decides when the *work*, a user's function that runs under a lease,
// must stop. The work learns of that by calling Poll or WaitFor, or through a
// callback that it passes to OnStop.

#include "src/facades/locks/stop_state.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/internal/mutex_lock.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void StopState::Attach(Lease* lease, absl::Duration margin) {
  lease->OnLost([weak = weak_from_this()](const absl::Status&) {
    if (const auto self = weak.lock()) self->Request();
  });
  const MutexLock lock(&mu_);
  lease_ = lease;
  margin_ = margin;
}

void StopState::AttachInside(StopState* outer) {
  const MutexLock outer_lock(&outer->mu_);
  const MutexLock lock(&mu_);
  outer->inner_ = weak_from_this();
  lease_ = outer->lease_;
  margin_ = outer->margin_;
  requested_ = outer->requested_;
  ran_out_ = outer->ran_out_;
}

void StopState::Detach() {
  if (fork_.IsForked()) return;
  gate_.Close();
  std::vector<Callback> unused;  // Destroyed after the mutex is released.
  const MutexLock lock(&mu_);
  lease_ = nullptr;
  unused.swap(callbacks_);
}

void StopState::Request() {
  if (!gate_.Enter()) return;
  std::vector<Callback> callbacks;
  std::shared_ptr<StopState> inner;
  {
    const MutexLock lock(&mu_);
    requested_ = true;
    callbacks.swap(callbacks_);
    inner = inner_.lock();
  }
  if (inner != nullptr) inner->Request();
  for (Callback& callback : callbacks) std::move(callback)();
  callbacks.clear();
  gate_.Leave();
}

bool StopState::requested() {
  const MutexLock lock(&mu_);
  return requested_;
}

bool StopState::ran_out() {
  const MutexLock lock(&mu_);
  return ran_out_;
}

// Returns the time until the work must stop, assuming that the lease is not
// renewed. After the first result of zero, all later results are zero. This
// method runs no OnStop callback, because the work may call Poll while it holds
// a mutex that such a callback needs.
absl::Duration StopState::TimeLeft() {
  if (fork_.IsForked()) return absl::ZeroDuration();
  const MutexLock lock(&mu_);
  if (requested_ || lease_ == nullptr) return absl::ZeroDuration();
  const absl::Duration left = lease_->ValidFor() - margin_;
  requested_ = ran_out_ = left <= absl::ZeroDuration();
  return std::max(left, absl::ZeroDuration());
}

bool StopState::Poll() { return TimeLeft() == absl::ZeroDuration(); }

void StopState::Watch() {
  const MonotonicTime now = executor_->Now();
  const absl::Duration left = TimeLeft();
  if (left == absl::ZeroDuration()) return Request();
  executor_->PostAt(now + left, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Watch();
  });
}

bool StopState::WaitFor(absl::Duration duration) {
  if (Poll()) return true;
  if (!watched_.exchange(true)) Watch();
  {
    const MutexLock lock(&mu_);
    mu_.AwaitWithTimeout(absl::Condition(&requested_), duration);
  }
  return Poll();
}

void StopState::OnStop(Callback callback) {
  if (!Poll()) {
    if (!watched_.exchange(true)) Watch();
    const MutexLock lock(&mu_);
    if (!requested_) return callbacks_.push_back(std::move(callback));
  }
  std::move(callback)();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
