// SPDX-License-Identifier: Apache-2.0
//
// LeaderElection: of all candidates for a role one leads. It is a lock, by the
// name of the election, that a candidate wants again whenever it has lost it.
//
//   Scheduler events;  // Your subclass of LeaderEvents.
//   LeaderElection election(locks.get(), "scheduler", &events);
//   election.Campaign();
//
//            Campaign                 elected
//   out of it -------> a candidate -------------> leads
//       ^                 |    ^     OnElected      |
//       +---- Resign -----+    +----- OnDeposed ----+
//
// A leader may be deposed and not know it yet, as a lease may be lost. So it
// asks CheckLeading() before each step, and hands the term, a fencing token, to
// whatever it writes to.
//
// LeaderObserver tells who leads, whether it is a candidate or not.
//
// Thread safety: both are thread-safe.

#ifndef TRIVET_LOCK_LEADER_ELECTION_H_
#define TRIVET_LOCK_LEADER_ELECTION_H_

#include <memory>
#include <optional>
#include <string>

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
inline namespace v0_1 {

// What a candidate is told: on the executor, one at a time, with no lock held.
// Each election is followed by a deposition or by a Resign of its own. Do the
// leader's work elsewhere: until an event returns, no callback of the client
// runs, so nobody hears of a deposition.
class TRIVET_EXPORT LeaderEvents {
 public:
  virtual ~LeaderEvents() = default;

  // Leads from now on, or did until a moment ago: see CheckLeading.
  virtual void OnElected(FencingToken term) = 0;

  // Does not lead any more, and is a candidate again.
  virtual void OnDeposed(absl::Status why) = 0;

  // Is no candidate any more: the backend, or the name of the election, will
  // not do. Errors as of LockClient::LockAsync.
  virtual void OnCampaignFailed(absl::Status why) = 0;
};

class TRIVET_EXPORT LeaderElection {
 public:
  // Owns neither; both must outlive it.
  LeaderElection(LockClient* client, std::string election,
                 LeaderEvents* events);

  // Resigns without waiting for the answer. When it has returned no event is
  // told any more; it waits for one that is being told on another thread.
  ~LeaderElection();
  LeaderElection(const LeaderElection&) = delete;
  LeaderElection& operator=(const LeaderElection&) = delete;

  // Becomes a candidate, until Resign. Does nothing if it is one, or leads.
  void Campaign();

  // Is no candidate any more, and does not lead from the call on; OnDeposed is
  // not told. `done` as of Lease::ReleaseAsync, and after an event that is
  // being told meanwhile; inside the call if it did not lead.
  void ResignAsync(absl::AnyInvocable<void(absl::Status) &&> done);
  absl::Status Resign();  // REQUIRES: executor->MayBlock().

  // OK if it certainly leads at this moment; otherwise kFailedPrecondition, and
  // why not. No I/O. term(): of value 0, which every gate refuses, where it
  // does not lead.
  absl::Status CheckLeading() const;
  FencingToken term() const;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

// Asks the backend again and again who holds the lock of an election.
class TRIVET_EXPORT LeaderObserver {
 public:
  // nullopt: nobody leads. An error: the backend does not tell, at this moment,
  // or never (kUnimplemented), and then it is not asked any more.
  using Leader = absl::StatusOr<std::optional<LeaseHolder>>;
  using OnChange = absl::AnyInvocable<void(const Leader& leader)>;

  // Owns neither pointer; both must outlive it. Calls `on_change` on the
  // executor, one at a time: when it is known who leads, and when that changes.
  // Between two questions it waits for `interval`. REQUIRES: interval > 0.
  LeaderObserver(Executor* executor, LockBackend* backend, std::string election,
                 absl::Duration interval, OnChange on_change);

  // When it has returned `on_change` is not called any more; it waits for a
  // call on another thread.
  ~LeaderObserver();
  LeaderObserver(const LeaderObserver&) = delete;
  LeaderObserver& operator=(const LeaderObserver&) = delete;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_LOCK_LEADER_ELECTION_H_
