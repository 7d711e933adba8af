// SPDX-License-Identifier: Apache-2.0
//
// StopState decides when the *work*, a user's function that runs under a lease,
// must stop. The work learns of that by calling Poll or WaitFor, or through a
// callback that it passes to OnStop.

#include "src/facades/locks/stop_state.h"

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/call_gate.h"
#include "src/internal/mutex.h"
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
  lease_ = outer->lease_;
  margin_ = outer->margin_;
  requested_ = outer->requested_;
  ran_out_ = outer->ran_out_;
}

void StopState::Follow(std::shared_ptr<StopState> outer) {
  is_clean_up_ = outer->is_seen_.load();
  const MutexLock outer_lock(&outer->mu_);
  const MutexLock lock(&mu_);
  outer->inner_ = weak_from_this();
  outer_ = std::move(outer);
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

void StopState::SetWait(std::function<void()> cancel, bool is_late) {
  {
    const MutexLock lock(&mu_);
    cancel_wait_ = std::move(cancel);
    waits_after_stop_ = is_late;
  }
  StartWatching();
  CancelWaitIfDue();
}

void StopState::CancelWaitIfDue() {
  const bool is_lost = !CheckLeases().ok();
  std::function<void()> cancel;
  {
    const MutexLock lock(&mu_);
    if (is_lost || (requested_ && !waits_after_stop_))
      cancel.swap(cancel_wait_);
  }
  if (cancel == nullptr) return;
  NoteSeen();
  cancel();
}

// The work around this one learns of its stop from this work's result.
void StopState::NoteSeen() {
  if (fork_.IsForked()) return;
  for (auto work = shared_from_this(); work != nullptr && work->requested();
       work = work->outer())
    work->is_seen_ = true;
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
    callbacks.swap(callbacks_);
    inner = inner_.lock();
  }
  if (inner != nullptr && inner->IsStopped()) inner->Request();
  CancelWaitIfDue();
  if (!callbacks.empty()) NoteSeen();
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
  const std::shared_ptr<StopState> around = outer();
  const bool follows =
      around != nullptr &&
      (is_clean_up_ ? !around->CheckLeases().ok() : around->IsStopped());
  const MutexLock lock(&mu_);
  if (requested_) return absl::ZeroDuration();
  if (lease_ == nullptr) return absl::InfiniteDuration();
  const absl::Duration left = lease_->ValidFor() - margin_;
  ran_out_ = left <= absl::ZeroDuration();
  requested_ = ran_out_ || follows;
  return requested_ ? absl::ZeroDuration() : left;
}

bool StopState::Poll() {
  if (!IsStopped()) return false;
  NoteSeen();
  return true;
}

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
