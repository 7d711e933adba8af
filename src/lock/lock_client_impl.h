// SPDX-License-Identifier: Apache-2.0
//
// The implementation of LockClient and Lease.
//
//   LockClient --> Impl: a Pump over LockQueues; calls the backend
//                    | sessions by id          ^ Opened, SessionEvent
//                    v changes                 |
//   Lease ------> Session: one acquisition's state and callbacks
//
// An Impl keeps each session until the table removes it. A Session has only a
// weak pointer to its Impl, so a Lease or Waiting can be destroyed at any time.

#ifndef TRIVET_SRC_LOCK_LOCK_CLIENT_IMPL_H_
#define TRIVET_SRC_LOCK_LOCK_CLIENT_IMPL_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/internal/pump.h"
#include "src/lock/client_log.h"
#include "src/lock/jobs/once_machine.h"
#include "src/lock/last_releases.h"
#include "src/lock/lease_group.h"
#include "src/lock/lease_table.h"
#include "src/lock/lock_queues.h"
#include "src/lock/observation.h"
#include "src/lock/recipient.h"
#include "src/lock/shared/convoy.h"
#include "src/lock/shared/line_lookout.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/internal/ending.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/lock_observer.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Thread safety: thread-safe.
class Lease::Session : public std::enable_shared_from_this<Lease::Session>,
                       private internal::ForkGuard {
 public:
  using Id = internal::LeaseTable::SessionId;
  using Recipient = internal::Recipient;
  using LostDone = absl::AnyInvocable<void(absl::Status) &&>;
  using ReleaseDone = absl::AnyInvocable<void(absl::Status) &&>;

  // A callback with its arguments, ready to run.
  struct Callback {
    absl::AnyInvocable<void() &&> run;
    Recipient recipient = Recipient::kCallback;
  };

  Session(std::weak_ptr<LockClient::Impl> client, const Executor* executor,
          Id session_id, LeaseKey lease_key, LockClient::LockDone done,
          Recipient recipient);

  // --- For the Lease ---------------------------------------------------------
  FencingToken token() const;
  int slot() const;
  absl::Status CheckHeld() const;
  absl::Duration ValidFor() const;
  absl::Status RenewalStatus() const;
  void OnLost(LostDone on_lost);
  void Release(ReleaseDone done, Recipient recipient);  // `done` may be null.
  absl::Status BlockingRelease();
  void KeepForTimeLeft();
  // An empty `failure` means that the job has succeeded.
  void MarkDone(std::string failure, ReleaseDone done, Recipient recipient);
  absl::Status BlockingMarkDone(const std::string& failure);
  void CountAsLost(absl::Status why);
  void Cancel();
  absl::Status WaitStatus() const;

  // --- For the client --------------------------------------------------------
  // These end the caller's wait; see LockQueues::Answer. The session itself may
  // go on as a contender. The first returns the callback to run.
  Callback Refuse(const absl::Status& error);
  void PassCallerTo(Session* contender);

  // Applies `change` and returns the callbacks to run.
  std::vector<Callback> Apply(const internal::LeaseTable::Change& change);
  std::vector<Callback> OnMarkedDone(const absl::Status& status);

  // Completes pending callbacks with kCancelled when the client shuts down.
  void Orphan();

  const Id id;
  const LeaseKey key;

 private:
  // A call that waits for a release, or for the record of a job.
  struct Pending {
    ReleaseDone done;
    Recipient recipient;
  };

  template <typename Done>
  static Callback BindStatus(Done done, absl::Status status,
                             Recipient recipient = Recipient::kCallback);
  std::pair<LockClient::LockDone, Recipient> TakeCaller();
  void Deliver(LockClient::LockDone done);
  absl::Status WithLockName(const absl::Status& status) const;
  absl::Status ClosedError() const;

  // Returns nullptr once the client's destruction has begun.
  std::shared_ptr<LockClient::Impl> OpenClient() const;
  void SendReleaseAt(MonotonicTime time, Executor* executor) const;

  const std::weak_ptr<LockClient::Impl> client_;
  const Executor* const executor_;

  mutable internal::Mutex mu_;
  MonotonicTime valid_until_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfinitePast();
  FencingToken token_ ABSL_GUARDED_BY(mu_);
  int slot_ ABSL_GUARDED_BY(mu_) = internal::kNoSlot;
  absl::Status end_reason_ ABSL_GUARDED_BY(mu_);  // OK while held.
  // The user has released the lease.
  bool released_ ABSL_GUARDED_BY(mu_) = false;
  // No release is sent before this time.
  MonotonicTime kept_until_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfinitePast();
  bool lost_ ABSL_GUARDED_BY(mu_) = false;
  bool finished_ ABSL_GUARDED_BY(mu_) = false;  // Lost or released.
  LockClient::LockDone acquired_ ABSL_GUARDED_BY(mu_);
  Recipient recipient_ ABSL_GUARDED_BY(mu_);  // Belongs to `acquired_`.
  LostDone on_lost_ ABSL_GUARDED_BY(mu_);
  std::vector<Pending> releases_ ABSL_GUARDED_BY(mu_);
  std::vector<Pending> markings_ ABSL_GUARDED_BY(mu_);
};

// Thread safety: thread-safe.
class LockClient::Impl final : public internal::Pump<internal::LockQueues> {
 public:
  Impl(Executor* executor, LockBackend* backend, std::string owner,
       const LockClientOptions& options);

  using Recipient = internal::Recipient;

  // These serve both the asynchronous and the blocking methods of LockClient.
  Waiting StartLock(std::string_view lock, absl::Duration timeout,
                    LockDone done, Recipient recipient);
  void StartTry(std::string_view lock, TryLockDone done, Recipient recipient);
  // Like StartLock with a timeout of zero, but the counters, the observer and
  // the log see only a grant. REQUIRES: `lock` cannot be shared.
  Waiting StartProbe(std::string_view lock, LockDone done, Recipient recipient);
  Waiting StartShared(std::string_view lock, int limit, absl::Duration timeout,
                      LockDone done, Recipient recipient);
  Waiting StartJob(std::string_view lock, const internal::OnceMachine::Job& job,
                   absl::Duration timeout, TryLockDone done,
                   Recipient recipient);

  // Calls `done` with `status` like any other callback. In a forked child or
  // during destruction, calls it inline instead.
  void Refuse(absl::Status status, LockDone done, Recipient recipient);

  // Queues `callback` behind the earlier ones.
  void Dispatch(Lease::Session::Callback callback);

  void CancelWaits();

  // Tell LockAll whether its locks are contended.
  void NoteRefusedProbe();
  MonotonicTime probe_refused_at();

  // Closes the client, and sends its last releases. Later calls do nothing.
  void Shutdown(LockBackend* backend);
  internal::LastReleases& last_releases() { return *last_releases_; }
  // Returns the log for releases that stay unconfirmed, or null.
  const EventLog* log_of_releases() const;
  bool has_shut_down() const { return has_shut_down_; }
  void ShutDownEarly(bool is_backend_usable);
  std::shared_ptr<internal::Ending::Listener> on_ending;

  absl::Status CheckName(std::string_view lock) const;
  LockBackend* backend() const { return backend_; }
  const LeaseOptions& options() const { return options_; }
  const LockBackendTraits& traits() const { return traits_; }
  using Pump::CallBackAfter;
  using Pump::executor;
  using Pump::Inspect;
  using Pump::IsOpen;

 private:
  template <typename ReplyEvent>
  class Reply;

  // Returns the machine for an acquisition with this key and jitter seed, or
  // null for a plain lock.
  using MakeGroup =
      absl::FunctionRef<std::unique_ptr<internal::LeaseTable::Group>(
          const LeaseKey&, uint64_t)>;

  // Starts an acquisition, unless `valid` or a common check fails.
  Waiting Start(absl::Status valid, std::string_view lock,
                absl::Duration timeout, MakeGroup make_group, LockDone done,
                Recipient recipient, bool is_observed = true);
  std::shared_ptr<Lease::Session> Open(std::string_view lock,
                                       LeaseMachine::Started started,
                                       MakeGroup make_group, LockDone done,
                                       Recipient recipient, bool is_observed);
  template <typename MachineEvent>
  void Deliver(Lease::Session::Id session, internal::LeaseGroup::PartId part,
               MachineEvent event, MonotonicTime sent_at = {});
  void Perform(internal::LockQueues::Effects& effects) override;
  void Log(const std::vector<internal::Observation>& observations);
  void PollProblemsSoon();
  void Send(const internal::LeaseTable::Request& request);
  void AwaitLoss(const LeaseKey& key,
                 const internal::LeaseTable::Request& request);
  std::shared_ptr<Lease::Session> Find(Lease::Session::Id id);
  std::vector<std::shared_ptr<Lease::Session>> AllSessions();

  LockBackend* const backend_;
  LockObserver* const observer_;     // May be null.
  const EventLog* const event_log_;  // May be null.
  const bool is_simulated_;
  const std::unique_ptr<internal::ClientLog> log_;  // May be null.
  std::atomic<bool> is_poll_due_{false};
  const std::string owner_;
  const LeaseOptions options_;
  const LockBackendTraits traits_;
  const uint64_t jitter_seed_;
  const std::shared_ptr<internal::LastReleases> last_releases_ =
      std::make_shared<internal::LastReleases>(traits_.fair);
  // These need no mutex, because only the pump's steps use them.
  internal::PassedCallers passed_callers_;
  internal::Convoys convoys_;
  std::atomic<bool> cancels_waits_{false};
  std::atomic<bool> has_shut_down_{false};

  internal::Mutex sessions_mu_;
  Lease::Session::Id last_session_ ABSL_GUARDED_BY(sessions_mu_) = 0;
  MonotonicTime probe_refused_at_ ABSL_GUARDED_BY(sessions_mu_) =
      MonotonicTime::InfinitePast();
  std::map<Lease::Session::Id, std::shared_ptr<Lease::Session>> sessions_
      ABSL_GUARDED_BY(sessions_mu_);
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_LOCK_CLIENT_IMPL_H_
