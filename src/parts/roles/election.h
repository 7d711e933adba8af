// SPDX-License-Identifier: Apache-2.0
//
// Election: the thread that competes for a role on behalf of one candidate
// process. Whenever the candidate wins, Election runs a term. Election also
// tracks the candidate's health.
//
// The candidates compete for a lease. If the store has no leases, they compete
// for the file lock of the role's log. The election is *over* once this
// candidate has stopped for good, after a request to stop or after kDataLoss.
//
// Thread safety: thread-safe, after Start.

#ifndef TRIVET_SRC_PARTS_ROLES_ELECTION_H_
#define TRIVET_SRC_PARTS_ROLES_ELECTION_H_

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/call_gate.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/io/background_thread.h"
#include "src/parts/roles/alarm.h"
#include "src/parts/roles/role_events.h"
#include "src/parts/roles/role_log.h"
#include "src/txn/log_writer.h"
#include "src/txn/requests/requests.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/parts/roles/elected.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class Election {
 public:
  // A function that runs one term. It serves until the term ends, and returns
  // the reason for the end. `lease` is null if the election uses the log's file
  // lock instead of a lease.
  using Term =
      std::function<absl::Status(const OpenedLog& log, const HeldLock* lease)>;

  // A function that returns OK if this candidate could serve. It runs while the
  // candidate has no term: after each term, and then three times per
  // ElectedOptions::lease_ttl. If it returns kDataLoss, the election is over.
  using Check = std::function<absl::Status()>;

  Election(std::string name, ElectedOptions options, RoleStore store,
           const EventLog* event_log, Executor* executor)
      : name_(std::move(name)),
        options_(std::move(options)),
        store_(std::move(store)),
        event_log_(event_log),
        events_(std::make_shared<RoleEvents>(event_log, executor, name_)) {}

  // `requests` runs a coordinator's Commit and LookUp calls. This method makes
  // the election tell `requests` when a term begins or ends, and when the
  // election is over. Call Inform before Start.
  void Inform(Requests* requests);

  // Opens or creates the log, and starts the thread. Returns an error if the
  // log is unusable, unless that error may be temporary. `check_fence` is
  // called only if the log is shared, which means that several processes can
  // have it open at once. It must return OK if the role can use such a log
  // safely.
  absl::Status Start(Term term, Check check, Check check_fence);

  // Returns when the last term has ended and the lease is released.
  void Stop();
  // Like Stop, but does not block, and calls `done` on any thread. Stop must
  // still be called afterwards.
  void StopAsync(absl::AnyInvocable<void() &&> done);
  bool HasStopped() const;

  // Returns an argument for AppendAndWait, which blocks until a log record is
  // written. The argument makes that function give up once the election is
  // over.
  AppendWait append_wait() const;

  // The running term calls the following methods.
  void SetServing(bool is_serving);
  // Sets the result of Health while the term serves.
  void SetTrouble(absl::Status trouble);
  // Records that the term ends because the resource keeps failing. `obstacle`
  // is the RoleStatus::obstacle that describes the failure. Its message may
  // quote a user's request, so the event log gets a fixed text in place of that
  // message.
  void GiveWay(absl::Status obstacle);
  void LogEndOfTerm(const absl::Status& why);

  // Sleeps. Returns false as soon as the election is over.
  bool Sleep(absl::Duration duration) const;

  // These methods are like those of ElectedRole, but their errors do not
  // include the role's name.
  absl::Status Health() const;
  bool IsStandby() const;
  absl::Status AwaitServing(absl::Duration timeout) const;

  // If this candidate neither serves nor is a healthy standby, appends the
  // reason to `problems`.
  void AddProblem(std::vector<Problem>* problems) const;
  RoleEvents& events() const { return *events_; }

  // Implements ElectedOptions::standby_refuses. If another candidate serves the
  // role, `done` gets an error that names that candidate. Otherwise `done` gets
  // OK. `done` runs on any thread. After Stop, it may never be called.
  void RefuseAsStandby(absl::AnyInvocable<void(absl::Status) &&> done) const;

  // Returns the alarm on which a running term sleeps. Election rings it when
  // the election is over. The pointer is shared, so that callbacks can use the
  // alarm after this object is destroyed.
  const std::shared_ptr<Alarm>& alarm() const { return alarm_; }

  const RoleLog& log() const { return *store_.log; }
  const ElectedOptions& options() const { return options_; }

 private:
  // The phases follow each other in this order. A failed opening skips the
  // term, and kEnded leads back to kWaiting or kOpening.
  enum class Phase {
    kWaiting,  // For the store, the lease or the next attempt.
    kOpening,  // Attempt opens the log and the role.
    kServing,
    kDraining,
    kEnded,    // Like kWaiting, but `check_` is due at once.
    kStopped,  // The election is over, and its thread has nothing left to do.
  };

  absl::Status SetUpLog(bool create);
  absl::Status CheckMayShare();
  absl::Status SetUpLocks();
  void Run(const absl::Status& found);
  bool AwaitStore(absl::Status status);
  void CompeteForLease(Locks* locks);
  absl::Status Attempt(const HeldLock* lease);
  void RunCheck();
  void End(const absl::Status& why);

  // Returns why this candidate cannot serve. OK if it serves, or is a healthy
  // standby.
  absl::Status Obstacle() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  std::string TextOf(const absl::Status& error) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool IsOver() const ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !end_.ok(); }
  bool IsCheckDue() const ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return phase_ == Phase::kEnded || IsOver();
  }
  bool IsInTransition() const ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return phase_ == Phase::kOpening || phase_ == Phase::kDraining;
  }
  bool IsSettled() const ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return (phase_ == Phase::kServing && error_.ok()) || IsOver();
  }

  const std::string name_;
  const ElectedOptions options_;
  const RoleStore store_;
  const EventLog* const event_log_;
  const std::shared_ptr<RoleEvents> events_;
  const std::shared_ptr<Alarm> alarm_ = std::make_shared<Alarm>();
  // A callback of the lock backend may run after this object is destroyed. So
  // the callback uses this object only if it can enter this gate, which Stop
  // closes.
  const std::shared_ptr<CallGate> alive_ = std::make_shared<CallGate>();
  Requests* requests_ = nullptr;
  Term term_;
  Check check_;
  // Start's `check_fence`. It is set to null once it has returned OK.
  Check check_fence_;
  std::unique_ptr<Locks> own_locks_;
  Locks* locks_ = nullptr;  // Null if the election uses the log's file lock.

  Mutex attempt_mu_;  // Keeps RunCheck and Attempt from overlapping.

  mutable Mutex mu_;
  absl::Status end_ ABSL_GUARDED_BY(mu_);  // Why the election is over.
  Phase phase_ ABSL_GUARDED_BY(mu_) = Phase::kWaiting;
  // In the phase kServing, the argument of SetTrouble. In other phases, the
  // reason why the latest Attempt is not serving.
  absl::Status error_ ABSL_GUARDED_BY(mu_);
  // The result of the latest RunCheck.
  absl::Status unfit_ ABSL_GUARDED_BY(mu_);
  absl::Status gave_way_for_ ABSL_GUARDED_BY(mu_);
  const LockedWorker* worker_ ABSL_GUARDED_BY(mu_) = nullptr;
  std::vector<absl::AnyInvocable<void() &&>> on_stopped_ ABSL_GUARDED_BY(mu_);

  std::once_flag joined_;
  BackgroundThread thread_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_ROLES_ELECTION_H_
