// SPDX-License-Identifier: Apache-2.0
//
// StopState decides when the *work*, a user's function that runs under a lease,
// must stop. The work learns of that by calling Poll or WaitFor, or through a
// callback that it passes to OnStop.

#include "src/parts/locks/stop_state.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/call_gate.h"
#include "src/internal/mutex.h"
#include "src/lock/stop_margin.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void StopState::Attach(Lease* lease, absl::Duration margin,
                       absl::Duration ttl) {
  lease->OnLost([weak = weak_from_this()](const absl::Status&) {
    if (const auto self = weak.lock()) self->Request();
  });
  const MutexLock lock(&mu_);
  lease_ = lease;
  margin_ = StopMargin(*lease, ttl, margin);
  ttl_ = ttl;
}

void StopState::AttachInside(StopState* outer) {
  const MutexLock outer_lock(&outer->mu_);
  const MutexLock lock(&mu_);
  lease_ = outer->lease_;
  margin_ = outer->margin_;
  ttl_ = outer->ttl_;
  requested_ = outer->requested_;
  stopped_at_ = outer->stopped_at_;
  ran_out_ = outer->ran_out_;
}

void StopState::Follow(std::shared_ptr<StopState> outer) {
  const MonotonicTime end = outer->CleanUpEnd();
  const MutexLock outer_lock(&outer->mu_);
  const MutexLock lock(&mu_);
  outer->inner_ = weak_from_this();
  outer_ = std::move(outer);
  end_ = end;
}

std::shared_ptr<StopState> StopState::outer() {
  const MutexLock lock(&mu_);
  return outer_;
}

absl::Status StopState::CheckLeases() {
  for (auto work = shared_from_this(); work != nullptr; work = work->outer()) {
    const MutexLock lock(&work->mu_);
    if (work->lease_ == nullptr) continue;
    const absl::Status held = work->lease_->CheckHeld();
    if (!held.ok())
      return absl::CancelledError(absl::StrCat(
          "the work around this call has lost its ", held.message()));
  }
  return absl::OkStatus();
}

MonotonicTime StopState::CleanUpEnd() {
  MonotonicTime end = MonotonicTime::InfiniteFuture();
  if (!Poll()) return end;
  for (auto work = shared_from_this(); work != nullptr; work = work->outer()) {
    const MutexLock lock(&work->mu_);
    end = std::min(end, work->stopped_at_ + work->ttl_);
  }
  return end;
}

bool StopState::MustEnd(MonotonicTime clean_up_end) {
  if (clean_up_end == MonotonicTime::InfiniteFuture()) return Poll();
  return executor_->Now() >= clean_up_end || !CheckLeases().ok();
}

void StopState::SetWait(std::function<void()> cancel,
                        MonotonicTime clean_up_end) {
  const bool needs_timer =
      cancel != nullptr && clean_up_end != MonotonicTime::InfiniteFuture();
  {
    const MutexLock lock(&mu_);
    cancel_wait_ = std::move(cancel);
    wait_end_ = clean_up_end;
  }
  if (needs_timer) {
    executor_->PostAt(clean_up_end, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->Request();
    });
  }
  StartWatching();
  CancelWaitIfDue();
}

void StopState::CancelWaitIfDue() {
  const bool is_lost = !CheckLeases().ok();
  const MonotonicTime now = executor_->Now();
  std::function<void()> cancel;
  {
    const MutexLock lock(&mu_);
    const bool is_clean_up = wait_end_ != MonotonicTime::InfiniteFuture();
    if (is_lost || (is_clean_up ? now >= wait_end_ : requested_))
      cancel.swap(cancel_wait_);
  }
  if (cancel != nullptr) cancel();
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
  const CallGate::Scope entered(&gate_);
  if (!entered) return;
  std::vector<Callback> callbacks;
  std::shared_ptr<StopState> inner;
  {
    const MutexLock lock(&mu_);
    requested_ = true;
    stopped_at_ = std::min(stopped_at_, executor_->Now());
    callbacks.swap(callbacks_);
    inner = inner_.lock();
  }
  if (inner != nullptr && inner->Poll()) inner->Request();
  CancelWaitIfDue();
  for (Callback& callback : callbacks) std::move(callback)();
  callbacks.clear();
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
  std::shared_ptr<StopState> around;
  MonotonicTime end;
  {
    const MutexLock lock(&mu_);
    around = outer_;
    end = end_;
  }
  const MonotonicTime now = executor_->Now();
  const bool follows = around != nullptr && around->MustEnd(end);
  const MutexLock lock(&mu_);
  if (requested_) return absl::ZeroDuration();
  if (lease_ == nullptr) return absl::InfiniteDuration();
  const absl::Duration left = margin_.TimeLeft(*lease_);
  ran_out_ = left <= absl::ZeroDuration();
  requested_ = ran_out_ || follows;
  if (!requested_) return std::min(left, end - now);
  stopped_at_ = now;
  return absl::ZeroDuration();
}

bool StopState::Poll() { return TimeLeft() == absl::ZeroDuration(); }

void StopState::StartWatching() {
  for (auto work = shared_from_this();
       work != nullptr && !work->watched_.exchange(true); work = work->outer())
    work->Watch();
}

void StopState::Watch() {
  if (!gate_.IsOpen()) return;
  const MonotonicTime now = executor_->Now();
  const absl::Duration left = TimeLeft();
  if (left == absl::ZeroDuration()) return Request();
  if (left == absl::InfiniteDuration()) return;
  executor_->PostAt(now + left, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Watch();
  });
}

bool StopState::WaitFor(absl::Duration duration) {
  if (Poll()) return true;
  StartWatching();
  {
    const MutexLock lock(&mu_);
    mu_.AwaitWithTimeout(WhenSet(&requested_), duration);
  }
  return Poll();
}

void StopState::OnStop(Callback callback) {
  if (!Poll()) {
    StartWatching();
    const MutexLock lock(&mu_);
    if (!requested_) return callbacks_.push_back(std::move(callback));
  }
  std::move(callback)();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
