// SPDX-License-Identifier: Apache-2.0

#include "trivet/lock/leader_election.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "src/internal/call_gate.h"
#include "src/internal/fork_generation.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/internal/status.h"
#include "src/lock/lock_client_impl.h"  // IWYU pragma: keep
#include "src/lock/recipient.h"
#include "src/lock/stop_margin.h"
#include "trivet/host/executor.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

// Explains why the holder of `lease` no longer leads.
absl::Status WhyDeposed(const Lease& lease) {
  absl::Status held = lease.CheckHeld();
  if (!held.ok()) return held;
  std::string why =
      absl::StrCat("lock ", internal::Quoted(lease.lock_name()),
                   ": the leader must stop, because its lease was not renewed "
                   "in time");
  if (const absl::Status renewal = lease.renewal_status(); !renewal.ok()) {
    why = internal::WithRunbook(internal::runbook::kLockStoreDown,
                                absl::StrCat(why, ": ", renewal.message()));
  }
  return absl::FailedPreconditionError(why);
}

}  // namespace

// --- LeaderElection ----------------------------------------------------------

class LeaderElection::Impl
    : public std::enable_shared_from_this<LeaderElection::Impl>,
      public internal::ForkGuard {
 public:
  Impl(LockClient* client, std::string election, LeaderEvents* events)
      : client_(*client), election_(std::move(election)), events_(*events) {}

  void Campaign();
  std::shared_ptr<Lease> Leave();
  void Close();
  absl::Status CheckLeading();
  FencingToken term();

 private:
  void RequestLock(uint64_t attempt);
  void WatchStore(uint64_t attempt, bool was_failing);
  void OnResult(uint64_t attempt, absl::StatusOr<Lease> lease);
  void OnError(uint64_t attempt, const absl::Status& error);
  absl::Duration TimeToLead() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void WatchLease(uint64_t attempt, absl::Duration delay);
  void CheckLease(uint64_t attempt);
  void Depose(uint64_t attempt, Lease& lease);
  void CampaignAgain(uint64_t attempt);
  bool IsCurrent(uint64_t attempt) const {
    const internal::MutexLock lock(&mu_);
    return attempt == attempt_;
  }

  LockClient& client_;
  const std::string election_;
  LeaderEvents& events_;
  internal::CallGate gate_;

  mutable internal::Mutex mu_;
  bool campaigning_ ABSL_GUARDED_BY(mu_) = false;
  uint64_t attempt_ ABSL_GUARDED_BY(mu_) = 0;  // Detects stale callbacks.
  LockClient::Waiting waiting_ ABSL_GUARDED_BY(mu_);

  // The lease stays here after OnDeposed, until it has been released. It is
  // shared because most of its methods must be called without the mutex.
  std::shared_ptr<Lease> lease_ ABSL_GUARDED_BY(mu_);
  internal::StopMargin margin_ ABSL_GUARDED_BY(mu_);
  bool must_stop_ ABSL_GUARDED_BY(mu_) = false;
  // The argument of OnDeposed for `lease_`, or OK before that call.
  absl::Status why_deposed_ ABSL_GUARDED_BY(mu_);

  // The error that ended the latest wait for the lock, or OK.
  absl::Status error_ ABSL_GUARDED_BY(mu_);
  // The number of consecutive errors, for the back-off.
  uint32_t errors_ ABSL_GUARDED_BY(mu_) = 0;
};

void LeaderElection::Impl::Campaign() {
  uint64_t attempt;
  {
    const internal::MutexLock lock(&mu_);
    if (std::exchange(campaigning_, true)) return;
    attempt = ++attempt_;
  }
  WatchStore(attempt, /*was_failing=*/false);
  RequestLock(attempt);
}

// Checks periodically whether the store is unreachable, and reports each outage
// once. The check is needed because the LockClient retries during an outage, so
// the wait for the lock never ends with that error.
void LeaderElection::Impl::WatchStore(uint64_t attempt, bool was_failing) {
  constexpr absl::Duration kInterval = absl::Seconds(5);
  client_.impl_->CallBackAfter(
      kInterval,
      gate_.WhileOpen(weak_from_this(), [this, attempt, was_failing] {
        std::optional<LockClient::Waiting> waiting;
        {
          const internal::MutexLock lock(&mu_);
          if (attempt == attempt_ && campaigning_ && lease_ == nullptr)
            waiting = waiting_;
        }
        if (waiting.has_value()) {
          const absl::Status error = waiting->status();
          WatchStore(attempt, absl::IsUnavailable(error));
          if (absl::IsUnavailable(error) && !was_failing)
            events_.OnCampaignError(error);
        }
      }));
}

void LeaderElection::Impl::RequestLock(uint64_t attempt) {
  {
    const internal::MutexLock lock(&mu_);
    error_ = absl::OkStatus();
  }
  LockClient::Waiting waiting = client_.LockAsync(
      election_, absl::InfiniteDuration(),
      gate_.WhileOpen(weak_from_this(),
                      [this, attempt](absl::StatusOr<Lease> lease) {
                        OnResult(attempt, std::move(lease));
                      }));
  {
    const internal::MutexLock lock(&mu_);
    if (attempt == attempt_) std::swap(waiting_, waiting);
    if (attempt == attempt_) return;
  }
  waiting.Cancel();  // The candidate resigned meanwhile.
}

void LeaderElection::Impl::OnResult(uint64_t attempt,
                                    absl::StatusOr<Lease> lease) {
  if (!lease.ok()) return OnError(attempt, lease.status());
  const FencingToken term = lease->fencing_token();
  lease->OnLost(gate_.WhileOpen(
      weak_from_this(),
      [this, attempt](const absl::Status&) { CheckLease(attempt); }));
  {
    const internal::MutexLock lock(&mu_);
    if (attempt != attempt_) return;  // Destroying `lease` releases it.
    lease_ = std::make_shared<Lease>(*std::move(lease));
    // An election has no option like LocksOptions::stop_before, so it takes the
    // largest margin that RunLocked allows.
    margin_ = internal::StopMargin(*lease_, client_.impl_->options().ttl,
                                   absl::InfiniteDuration());
    must_stop_ = false;
    why_deposed_ = absl::OkStatus();
    errors_ = 0;
  }
  WatchLease(attempt, absl::ZeroDuration());
  events_.OnElected(term);
}

void LeaderElection::Impl::OnError(uint64_t attempt,
                                   const absl::Status& error) {
  constexpr absl::Duration kPauseMax = absl::Seconds(10);
  const bool can_pass = !absl::IsUnimplemented(error) &&
                        !absl::IsCancelled(error) &&
                        client_.impl_->CheckName(election_).ok();
  absl::Duration pause;
  {
    const internal::MutexLock lock(&mu_);
    if (attempt != attempt_) return;
    campaigning_ = can_pass;
    error_ = error;
    pause =
        internal::BackoffDelay(absl::Milliseconds(500), kPauseMax, errors_,
                               internal::SplitMix64(attempt + errors_).Next());
    ++errors_;
  }
  if (!can_pass) return events_.OnCampaignFailed(error);
  Executor* const executor = client_.impl_->executor();
  executor->PostAt(executor->Now() + pause,
                   gate_.WhileOpen(weak_from_this(), [this, attempt] {
                     if (IsCurrent(attempt)) RequestLock(attempt);
                   }));
  events_.OnCampaignError(error);
}

// Returns how long the leader may go on if its lease is not renewed. After the
// first result of zero, a renewal changes nothing, because the leader's work
// may already have stopped.
absl::Duration LeaderElection::Impl::TimeToLead() {
  if (lease_ == nullptr || must_stop_) return absl::ZeroDuration();
  const absl::Duration left = margin_.TimeLeft(*lease_);
  must_stop_ = left <= absl::ZeroDuration();
  return must_stop_ ? absl::ZeroDuration() : left;
}

void LeaderElection::Impl::WatchLease(uint64_t attempt, absl::Duration delay) {
  client_.impl_->CallBackAfter(
      delay, gate_.WhileOpen(weak_from_this(),
                             [this, attempt] { CheckLease(attempt); }));
}

void LeaderElection::Impl::CheckLease(uint64_t attempt) {
  std::shared_ptr<Lease> lease;
  absl::Duration left;
  {
    const internal::MutexLock lock(&mu_);
    if (attempt != attempt_ || !why_deposed_.ok()) return;
    lease = lease_;
    left = TimeToLead();
  }
  if (left > absl::ZeroDuration()) return WatchLease(attempt, left);
  Depose(attempt, *lease);
}

// The leader's work may need all the time that the lease has left. So from here
// on, every release waits for that time, also one by Resign or the destructor.
// Otherwise a store that comes back would let the next leader start at once.
void LeaderElection::Impl::Depose(uint64_t attempt, Lease& lease) {
  const absl::Status why = WhyDeposed(lease);
  {
    const internal::MutexLock lock(&mu_);
    if (attempt != attempt_) return;
    why_deposed_ = why;
    internal::LeaseAccess::KeepForTimeLeft(lease);
  }
  if (lease.CheckHeld().ok()) lease.CountAsLost(why);
  // The release is ordered first, so that the lease is not renewed for ever if
  // the callback never returns.
  lease.ReleaseAsync(gate_.WhileOpen(
      weak_from_this(),
      [this, attempt](const absl::Status&) { CampaignAgain(attempt); }));
  events_.OnDeposed(why);
}

void LeaderElection::Impl::CampaignAgain(uint64_t attempt) {
  // `released` is destroyed after the mutex is unlocked.
  std::shared_ptr<Lease> released;
  {
    const internal::MutexLock lock(&mu_);
    if (attempt != attempt_) return;  // Resigned or destroyed.
    attempt = ++attempt_;
    released.swap(lease_);
  }
  WatchStore(attempt, /*was_failing=*/false);
  RequestLock(attempt);
}

// Ends the campaign and returns the lease, if any.
std::shared_ptr<Lease> LeaderElection::Impl::Leave() {
  std::shared_ptr<Lease> lease;
  LockClient::Waiting waiting;
  {
    const internal::MutexLock lock(&mu_);
    if (!std::exchange(campaigning_, false)) return nullptr;
    ++attempt_;
    lease.swap(lease_);
    std::swap(waiting, waiting_);
  }
  waiting.Cancel();
  return lease;
}

void LeaderElection::Impl::Close() {
  gate_.Close();
  Leave();  // Destroying the returned lease releases it.
}

absl::Status LeaderElection::Impl::CheckLeading() {
  if (IsForked()) {
    return absl::FailedPreconditionError(
        "the election belongs to the process that forked this one");
  }
  std::shared_ptr<Lease> lease;
  LockClient::Waiting waiting;
  absl::Status error;
  {
    const internal::MutexLock lock(&mu_);
    if (TimeToLead() > absl::ZeroDuration()) return absl::OkStatus();
    if (lease_ != nullptr && !why_deposed_.ok()) return why_deposed_;
    if (!campaigning_) {
      return absl::FailedPreconditionError(
          "not a candidate; call Campaign first");
    }
    lease = lease_;
    waiting = waiting_;
    error = error_;
  }
  if (lease != nullptr) return WhyDeposed(*lease);
  error.Update(waiting.status());
  const bool is_normal = error.ok() || absl::IsDeadlineExceeded(error);
  return absl::FailedPreconditionError(
      absl::StrCat("this candidate has not been elected", is_normal ? "" : ": ",
                   is_normal ? "" : error.message()));
}

FencingToken LeaderElection::Impl::term() {
  if (IsForked()) return FencingToken();
  const internal::MutexLock lock(&mu_);
  const bool leads = TimeToLead() > absl::ZeroDuration();
  return leads ? lease_->fencing_token() : FencingToken();
}

LeaderElection::LeaderElection(LockClient* client, std::string election,
                               LeaderEvents* events) {
  TRIVET_INVARIANT(client != nullptr && events != nullptr,
                   "REQUIRES: client and events are not null");
  impl_ = internal::MakeForkSafe<Impl>(client, std::move(election), events);
}

LeaderElection::~LeaderElection() {
  if (!impl_->IsForked()) impl_->Close();
}

void LeaderElection::Campaign() {
  if (!impl_->IsForked()) impl_->Campaign();
}

void LeaderElection::ResignAsync(
    absl::AnyInvocable<void(absl::Status) &&> done) {
  if (impl_->IsForked()) return std::move(done)(impl_->CheckLeading());
  const std::shared_ptr<Lease> lease = impl_->Leave();
  if (lease == nullptr) return std::move(done)(absl::OkStatus());
  lease->ReleaseAsync(std::move(done));
}

absl::Status LeaderElection::Resign() {
  if (impl_->IsForked()) return impl_->CheckLeading();
  const std::shared_ptr<Lease> lease = impl_->Leave();
  return lease != nullptr ? lease->Release() : absl::OkStatus();
}

absl::Status LeaderElection::CheckLeading() const {
  return impl_->CheckLeading();
}

FencingToken LeaderElection::term() const { return impl_->term(); }

// --- LeaderObserver ----------------------------------------------------------

// At most one Inspect call or timer is outstanding.
class LeaderObserver::Impl
    : public std::enable_shared_from_this<LeaderObserver::Impl>,
      public internal::ForkGuard {
 public:
  Impl(Executor* executor, LockBackend* backend, std::string election,
       absl::Duration interval, OnChange on_change)
      : executor_(*executor),
        backend_(*backend),
        key_(new LeaseKey{std::move(election), "", ""}),
        interval_(interval),
        on_change_(std::move(on_change)) {}

  void Poll() {
    const internal::CallGate::Scope entered(&gate_);
    if (!entered) return;
    // The callback keeps the key alive, but not the user's `on_change`.
    backend_.Inspect(
        *key_, executor_.Now() + interval_,
        [weak = weak_from_this(), key = key_](Leader leader) {
          const auto self = weak.lock();
          if (self != nullptr)
            self->PostResult(internal::Unmarked(std::move(leader)));
        });
  }
  void Close() { gate_.Close(); }

 private:
  void PostResult(Leader leader) {
    const internal::CallGate::Scope entered(&gate_);
    if (!entered) return;
    executor_.Post(gate_.WhileOpen(
        weak_from_this(),
        [this, leader = std::move(leader)] { OnResult(leader); }));
  }

  void OnResult(const Leader& leader) {
    if (!last_.has_value() || !IsSame(*last_, leader)) {
      last_ = leader;
      on_change_(leader);
    }
    if (!gate_.IsOpen() || absl::IsUnimplemented(leader.status())) return;
    executor_.PostAt(executor_.Now() + interval_, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->Poll();
    });
  }

  static bool IsSame(const Leader& a, const Leader& b) {
    if (!a.ok() || !b.ok()) return a.status().code() == b.status().code();
    const std::optional<LeaseHolder>& one = *a;
    const std::optional<LeaseHolder>& other = *b;
    if (!one.has_value() || !other.has_value()) {
      return one.has_value() == other.has_value();
    }
    return one->token == other->token && one->owner == other->owner;
  }

  Executor& executor_;
  LockBackend& backend_;
  const std::shared_ptr<const LeaseKey> key_;
  const absl::Duration interval_;
  OnChange on_change_;
  internal::CallGate gate_;
  std::optional<Leader> last_;  // Needs no mutex: polls do not overlap.
};

LeaderObserver::LeaderObserver(Executor* executor, LockBackend* backend,
                               std::string election, absl::Duration interval,
                               OnChange on_change) {
  TRIVET_INVARIANT(executor != nullptr && backend != nullptr,
                   "REQUIRES: an executor and a backend");
  TRIVET_INVARIANT(interval > absl::ZeroDuration(), "REQUIRES: interval > 0");
  impl_ = internal::MakeForkSafe<Impl>(executor, backend, std::move(election),
                                       interval, std::move(on_change));
  impl_->Poll();
}

LeaderObserver::~LeaderObserver() {
  if (!impl_->IsForked()) impl_->Close();
}

TRIVET_NAMESPACE_END
}  // namespace trivet
