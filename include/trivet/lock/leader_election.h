// SPDX-License-Identifier: Apache-2.0
//
// LeaderElection elects one leader among the candidates for a role. Use it with
// a LockClient on your own adapters, or on an event loop, because it starts no
// thread. LockedWorker, in trivet/locks.h, runs the leader's code on a thread
// for you.
//
// The leader holds the lock that has the election's name. If the leader cannot
// renew its lease, it is deposed when a third of the ttl is left, which is 5 s
// by default. No other candidate is elected during that time, so the leader's
// work can finish its current step. A deposed leader becomes a candidate again.
//
//   Scheduler events;  // Your subclass of LeaderEvents.
//   LeaderElection election(locks.get(), "scheduler", &events);
//   election.Campaign();
//
//          Campaign              OnElected
//   idle -----------> candidate -----------> leader
//     ^                 |   ^                  |
//     +---- Resign -----+   +--- OnDeposed ----+
//
// A paused leader can lose its lock before OnDeposed tells it so. Call
// CheckLeading() before each step of the leader's work. Pass term(), which is
// the leader's fencing token, with every write.
//
// LeaderObserver reports the current leader. Any process can use it.
//
// Thread safety: both classes are thread-safe.

#ifndef TRIVET_LOCK_LEADER_ELECTION_H_
#define TRIVET_LOCK_LEADER_ELECTION_H_

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// A candidate's callbacks. They run on the executor, one at a time, with no
// mutex held. Each OnElected is followed by OnDeposed, unless the leader
// resigns first. Do not do the leader's work inside a callback, because a
// running callback delays all other callbacks of the LockClient, including
// OnDeposed.
class TRIVET_EXPORT LeaderEvents {
 public:
  virtual ~LeaderEvents() = default;

  // The candidate became the leader. `term` is the fencing token of its lease
  // on the lock. The lease may already be lost when this method runs, so call
  // LeaderElection::CheckLeading before you act.
  virtual void OnElected(FencingToken term) = 0;

  // The leader must stop its work, because its lease is about to expire or is
  // already lost. The election keeps the lease for the time that is left now,
  // and then releases it and campaigns again, even if renewals have succeeded
  // meanwhile. Only destroying the LockClient releases the lease sooner.
  virtual void OnDeposed(absl::Status why) = 0;

  // The campaign ended because of a permanent error: the election's name is
  // invalid, the store lacks a required feature (kUnimplemented), or
  // LockClient::CancelWaits was called.
  virtual void OnCampaignFailed(absl::Status why) = 0;

  // An attempt to get the lock has failed, for example because a permission is
  // missing. The campaign goes on after a pause, which grows up to 10 s. An
  // outage of the store causes only one call of this method, a few seconds
  // after the outage begins. LeaderElection::CheckLeading also reports the
  // errors that are passed to this method or to OnCampaignFailed.
  // NOLINTNEXTLINE(performance-unnecessary-value-param): as in OnDeposed.
  virtual void OnCampaignError(absl::Status /*why*/) {}
};

class TRIVET_EXPORT LeaderElection {
 public:
  // Does not own `client` or `events`; both must outlive the election.
  LeaderElection(LockClient* client, std::string election,
                 LeaderEvents* events);

  // Resigns without waiting for the store to confirm the release of the lock.
  // Waits for a LeaderEvents callback that is running on another thread. No
  // callback starts afterwards.
  ~LeaderElection();
  LeaderElection(const LeaderElection&) = delete;
  LeaderElection& operator=(const LeaderElection&) = delete;

  // Becomes a candidate until Resign. Does nothing if this object is already a
  // candidate or the leader.
  void Campaign();

  // Ends the campaign, and any leadership, immediately. Does not call
  // OnDeposed, so stop the leader's work first. If this object is the leader,
  // the call releases the lock, and `done` receives the result as in
  // Lease::ReleaseAsync. If it still keeps a lease after OnDeposed, `done`
  // waits for the release of that lease. In both cases, `done` runs after any
  // LeaderEvents callback in progress. Otherwise `done` runs inside this call.
  void ResignAsync(absl::AnyInvocable<void(absl::Status) &&> done);

  // The blocking form of ResignAsync.
  absl::Status Resign();

  // Takes a completion token, such as kFuture, in place of the callback, and
  // returns a future or an awaitable. See trivet/host/completion.h.
  template <typename Token, typename = typename Token::IsCompletionToken>
  [[nodiscard]] auto ResignAsync(const Token& token) {
    return token.template Start<absl::Status>(
        [this](auto done) { this->ResignAsync(std::move(done)); });
  }

  // Returns OK if this candidate is certainly the leader now, and otherwise
  // kFailedPrecondition with the reason. It fails as soon as OnDeposed is due,
  // and then keeps failing until the next OnElected. Does no I/O.
  absl::Status CheckLeading() const;

  // Returns the leader's fencing token, without I/O. If this candidate is not
  // the leader, the token's value is 0, which every FencingGate refuses.
  FencingToken term() const;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

// Polls the backend for the leader of an election.
class TRIVET_EXPORT LeaderObserver {
 public:
  // The result of one poll: the leader, nullopt if there is no leader, or the
  // error of LockBackend::Inspect. Polling continues after every error except
  // kUnimplemented.
  using Leader = absl::StatusOr<std::optional<LeaseHolder>>;
  using OnChange = absl::AnyInvocable<void(const Leader& leader)>;

  // Calls `on_change` with the first result and with every change, on the
  // executor, one call at a time. Waits for `interval` between polls. Does not
  // own `executor` or `backend`; both must outlive the observer.
  // REQUIRES: interval > 0.
  LeaderObserver(Executor* executor, LockBackend* backend, std::string election,
                 absl::Duration interval, OnChange on_change);

  // Waits for an `on_change` call that is running on another thread. No call
  // starts afterwards.
  ~LeaderObserver();
  LeaderObserver(const LeaderObserver&) = delete;
  LeaderObserver& operator=(const LeaderObserver&) = delete;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_LOCK_LEADER_ELECTION_H_
