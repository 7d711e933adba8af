// SPDX-License-Identifier: Apache-2.0
//
// Election competes for a role on behalf of one candidate. The candidates
// compete for a lease, or else for the file lock of the log.
//
// The winner calls Attempt, which opens the log and runs a term.

#include "src/parts/roles/election.h"

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/call_gate.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/parts/locks/borrowed_locks.h"
#include "src/parts/locks/stop_listener.h"
#include "src/parts/roles/role_format.h"
#include "src/txn/log_writer.h"
#include "src/txn/requests/requests.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr int kChecksPerLease = 3;

absl::Status Stopped() { return absl::CancelledError("it was stopped"); }
absl::Status Opening() {
  return absl::UnavailableError("it is opening its log");
}

// Returns the status that `requests_` gets while this candidate has no term.
// `requests_` runs the callers' transactions. If one of them times out,
// `requests_` reports this status's message as the cause. The message is empty,
// because Election::Health supplies a more exact cause.
absl::Status NoTerm() { return absl::UnavailableError(""); }

absl::Status SendTo(const std::string& leader) {
  return absl::UnavailableError("it stands by; send the request to " + leader);
}

absl::Status SendToHolder(
    const absl::StatusOr<std::optional<LeaseHolder>>& holder) {
  if (!holder.ok()) return SendTo("another candidate");
  const std::optional<LeaseHolder>& leader = *holder;
  if (!leader.has_value()) return absl::OkStatus();
  return SendTo(Quoted(leader->owner, leader->owner.size()));
}

}  // namespace

void Election::Inform(Requests* requests) {
  requests_ = requests;
  requests_->SetHealth(NoTerm());
}

absl::Status Election::CheckMayShare() {
  if (!log().is_shared() || check_fence_ == nullptr) return absl::OkStatus();
  if (options_.locks == nullptr && options_.lock_client == nullptr &&
      store_.open_locks == nullptr) {
    return absl::InvalidArgumentError(
        "the log is shared, so its candidates need a lease; set "
        "ElectedOptions.locks or lock_client");
  }
  absl::Status fenced = check_fence_();
  if (fenced.ok()) check_fence_ = nullptr;
  return fenced;
}

// Checks that the log exists and is safe to use. Creates the log if `create` is
// true.
//
// A log is *shared* if several processes can have it open at once.
// CheckMayShare checks that the role can use a shared log safely, and does
// nothing until the log is known to be shared. A store's URL shows that before
// the log is opened, but a log from ElectedOptions::open_log shows it only
// afterwards. So CheckMayShare is called at both times.
absl::Status Election::SetUpLog(bool create) {
  if (absl::Status unfit = CheckMayShare(); !unfit.ok()) return unfit;
  const absl::Status status = log().Open(name_, create).status();
  const bool exists =
      status.ok() || log().IsInUse(status) || absl::IsAlreadyExists(status);
  return exists ? CheckMayShare() : status;
}

absl::Status Election::SetUpLocks() {
  if (options_.lock_client != nullptr) {
    own_locks_ = BorrowedLocks::Over(options_.lock_client, event_log_);
  } else if (options_.locks == nullptr && store_.open_locks != nullptr) {
    LocksOptions timing;
    timing.owner = options_.candidate;
    timing.client.event_log = event_log_;
    timing.client.lease.ttl = options_.lease_ttl;
    const absl::Status valid = timing.client.lease.Validate();
    if (!valid.ok()) return WithContext("ElectedOptions.lease_ttl", valid);
    auto opened = store_.open_locks(timing);
    if (!opened.ok()) return opened.status();
    own_locks_ = *std::move(opened);
  }
  locks_ = own_locks_ != nullptr ? own_locks_.get() : options_.locks;
  return absl::OkStatus();
}

absl::Status Election::Start(Term term, Check check, Check check_fence) {
  check_fence_ = std::move(check_fence);
  // Only this call may create the log. Attempt only opens the log, so that a
  // lost log is not replaced with an empty one.
  absl::Status found = SetUpLog(options_.create);
  const bool may_pass =
      !options_.create && absl::IsUnavailable(found) && !IsPermanent(found);
  if (!found.ok() && !may_pass) return found;
  term_ = std::move(term);
  check_ = std::move(check);
  if (absl::Status status = SetUpLocks(); !status.ok()) return status;
  {
    const MutexLock lock(&mu_);
    error_ = found.ok() ? Opening() : found;
  }
  return thread_.Start([this, found] {
    Run(found);
    std::vector<absl::AnyInvocable<void() &&>> callbacks;
    {
      const MutexLock lock(&mu_);
      phase_ = Phase::kStopped;
      callbacks.swap(on_stopped_);
    }
    for (auto& callback : callbacks) std::move(callback)();
  });
}

void Election::Run(const absl::Status& found) {
  std::optional<StopListener> listener;
  if (locks_ != nullptr) listener.emplace(locks_, [this] { End(Stopped()); });
  if (!AwaitStore(found)) return;
  if (locks_ != nullptr) return CompeteForLease(locks_);
  absl::Duration unchecked = absl::InfiniteDuration();
  do {
    Attempt(nullptr).IgnoreError();  // Health reports the error.
    unchecked += options_.pause;
    if (unchecked < options_.lease_ttl / kChecksPerLease) continue;
    RunCheck();
    unchecked = absl::ZeroDuration();
  } while (Sleep(options_.pause));
}

// Retries until the log can be opened, so that a candidate that has never
// reached its store does not look like a healthy standby. Returns false if the
// election ends first.
bool Election::AwaitStore(absl::Status status) {
  while (!status.ok()) {
    if (!Sleep(options_.pause)) return false;
    status = SetUpLog(/*create=*/false);
    const MutexLock lock(&mu_);
    error_ = status.ok() ? Opening() : status;
  }
  return true;
}

void Election::CompeteForLease(Locks* locks) {
  const LockedWorker worker(
      locks, LockOfRole(name_),
      [this](const HeldLock& lease) {
        absl::Status end = Attempt(&lease);
        end.SetPayload(kLoggedPayload, {});
        return end;
      },
      options_.pause);
  {
    const MutexLock lock(&mu_);
    worker_ = &worker;
  }
  while (true) {
    RunCheck();
    const MutexLock lock(&mu_);
    mu_.AwaitWithTimeout(When(this, &Election::IsCheckDue),
                         options_.lease_ttl / kChecksPerLease);
    if (phase_ == Phase::kEnded) phase_ = Phase::kWaiting;
    if (IsOver()) break;
  }
  const MutexLock lock(&mu_);
  worker_ = nullptr;
}

void Election::RunCheck() {
  if (!Sleep(absl::ZeroDuration())) return;
  if (!attempt_mu_.TryLock()) return;
  absl::Status status = check_();
  if (absl::IsDataLoss(status)) End(status);
  {
    const MutexLock lock(&mu_);
    unfit_ = std::move(status);
  }
  attempt_mu_.Unlock();
}

void Election::RefuseAsStandby(
    absl::AnyInvocable<void(absl::Status) &&> done) const {
  constexpr absl::Duration kInspectTimeout = absl::Seconds(1);
  if (!IsStandby()) return std::move(done)(absl::OkStatus());
  if (locks_ == nullptr)
    return std::move(done)(SendTo("another process on this machine"));
  LeaseKey key;
  key.lock = LockOfRole(name_);
  locks_->backend()->Inspect(
      key, locks_->executor()->Now() + kInspectTimeout,
      [this, alive = alive_, reply = std::move(done)](
          const absl::StatusOr<std::optional<LeaseHolder>>& holder) mutable {
        const CallGate::Scope entered(alive.get());
        if (!entered) return;
        // Check IsStandby again, because this candidate may have got the lease
        // since the request was sent.
        std::move(reply)(IsStandby() ? SendToHolder(holder) : absl::OkStatus());
      });
}

absl::Status Election::Attempt(const HeldLock* lease) {
  {
    const MutexLock lock(&mu_);
    if (IsOver()) return end_;
    phase_ = Phase::kOpening;
  }
  attempt_mu_.Lock();
  const auto log = store_.log->Open(name_, /*create=*/false);
  absl::Status status = log.ok() ? term_(*log, lease) : log.status();
  attempt_mu_.Unlock();
  // kDataLoss means that this candidate's log or data is lost, outdated or a
  // copy. So stop competing for good. Another attempt cannot succeed, and would
  // only keep the lease from the candidates that have the right log and data.
  if (absl::IsDataLoss(status)) End(status);
  const MutexLock lock(&mu_);
  phase_ = log.ok() ? Phase::kEnded : Phase::kWaiting;
  const bool lost_election =
      lease == nullptr && store_.log->IsInUse(log.status());
  error_ = lost_election ? absl::OkStatus() : status;
  return status;
}

void Election::End(const absl::Status& why) {
  // Write the event that reports the data loss before setting `end_`. Once
  // `end_` is set, Health returns `why`, and the application may exit at once.
  if (absl::IsDataLoss(why) && !absl::IsDataLoss(Health()))
    events_->NoteStop(why);
  {
    const MutexLock lock(&mu_);
    end_.Update(why);
  }
  if (requests_ != nullptr) requests_->End(Health());
  alarm_->Ring();
}

void Election::Stop() {
  End(Stopped());
  std::call_once(joined_, [this] {
    thread_.Join();
    alive_->Close();
    events_->Close();
  });
}

void Election::StopAsync(absl::AnyInvocable<void() &&> done) {
  End(Stopped());
  {
    const MutexLock lock(&mu_);
    if (phase_ != Phase::kStopped)
      return on_stopped_.push_back(std::move(done));
  }
  std::move(done)();
}

bool Election::HasStopped() const {
  const MutexLock lock(&mu_);
  return phase_ == Phase::kStopped;
}

AppendWait Election::append_wait() const {
  AppendWait wait;
  wait.is_cancelled = [this] { return !Sleep(absl::ZeroDuration()); };
  return wait;
}

void Election::SetServing(bool is_serving) {
  if (is_serving)
    events_->Note(LogEvent::Level::kInfo, "elected",
                  "this process serves it now");
  {
    const MutexLock lock(&mu_);
    phase_ = is_serving ? Phase::kServing : Phase::kDraining;
    unfit_ = absl::OkStatus();
    error_ = is_serving ? absl::OkStatus()
                        : absl::UnavailableError("its term is ending");
  }
  if (requests_ != nullptr)
    requests_->SetHealth(is_serving ? absl::OkStatus() : NoTerm());
}

void Election::SetTrouble(absl::Status trouble) {
  const MutexLock lock(&mu_);
  error_ = std::move(trouble);
}

void Election::GiveWay(absl::Status obstacle) {
  const MutexLock lock(&mu_);
  gave_way_for_ = std::move(obstacle);
}

std::string Election::TextOf(const absl::Status& error) const {
  if (error != gave_way_for_) return LogText(error);
  return "it has given way, because its resource fails every branch";
}

void Election::LogEndOfTerm(const absl::Status& why) {
  std::string cause;
  {
    const MutexLock lock(&mu_);
    if (IsOver() || absl::IsDataLoss(why)) return;
    cause = TextOf(why);
  }
  events_->Note(LogEvent::Level::kWarning, "term_lost",
                "it competes again, after its term has ended: " + cause);
}

void Election::AddProblem(std::vector<Problem>* problems) const {
  const MutexLock lock(&mu_);
  const absl::Status obstacle = Obstacle();
  if (obstacle.ok()) return;
  // The event log reports a problem only after it has lasted for a grace
  // period. Even a healthy role needs many round trips to open its log, so a
  // role that is opening gets a longer grace period, `lease_ttl`.
  problems->push_back({"not_serving", "it cannot serve: " + TextOf(obstacle),
                       "", IsInTransition() ? options_.lease_ttl : kProblemPoll,
                       obstacle.code()});
}

bool Election::Sleep(absl::Duration duration) const {
  const MutexLock lock(&mu_);
  return !mu_.AwaitWithTimeout(When(this, &Election::IsOver), duration);
}

// Returns why this candidate cannot serve, or OK if it serves or is a healthy
// standby. While `worker_` waits for the lease, its status has the errors of
// that wait. While `worker_` holds the lease, its status is always OK, so this
// method then uses `error_`.
absl::Status Election::Obstacle() const {
  if (phase_ == Phase::kServing) return error_;
  absl::Status obstacle =
      worker_ != nullptr && !IsInTransition() ? worker_->status() : error_;
  obstacle.Update(unfit_);
  return obstacle;
}

absl::Status Election::Health() const {
  return AwaitServing(absl::ZeroDuration());
}

bool Election::IsStandby() const {
  const MutexLock lock(&mu_);
  return !IsSettled() && Obstacle().ok();
}

absl::Status Election::AwaitServing(absl::Duration timeout) const {
  const MutexLock lock(&mu_);
  if (mu_.AwaitWithTimeout(When(this, &Election::IsSettled), timeout))
    return end_;
  absl::Status obstacle = Obstacle();
  obstacle.Update(absl::UnavailableError("it stands by for another candidate"));
  return obstacle;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
