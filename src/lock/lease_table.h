// SPDX-License-Identifier: Apache-2.0
//
// LeaseTable: combines a client's lease machines into one machine, so the
// client needs one pump and one timer for any number of leases.
//
//   SessionEvent{7, Renewed} --> steps session 7 --> its requests and changes
//   Ticked                   --> steps the sessions that are due
//
// Opened adds a session, with a LeaseMachine or with a group's machine. When
// its machine has finished, the table removes it and lists it in `removed`.
// Events for a removed session are dropped.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_LOCK_LEASE_TABLE_H_
#define TRIVET_SRC_LOCK_LEASE_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/hash_tables.h"
#include "src/lock/jobs/once_machine.h"
#include "src/lock/lease_group.h"
#include "src/lock/observation.h"
#include "src/lock/shared/shared_machine.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lease_machine.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_observer.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT LeaseTable {
 public:
  using SessionId = uint64_t;
  using Group = std::variant<SharedMachine, OnceMachine>;

  // --- Events ----------------------------------------------------------------
  struct Opened {  // REQUIRES: `session` was never used before.
    SessionId session;
    uint64_t jitter_seed;
    LeaseMachine::Started started;
    std::unique_ptr<Group> group = nullptr;  // Null for a plain lock.
    // The lock's name, for LockQueues. It stays valid as long as the session.
    std::string_view lock = {};
    // If false, the session is observed only after ObserveLease. LockQueues
    // calls that method if a caller gets the lock.
    bool is_observed = true;
  };
  struct SessionEvent {
    SessionId session;
    LeaseMachine::Event event;
    MonotonicTime sent_at = {};  // For a reply: Request::sent_at.
  };
  struct GroupEvent {
    SessionId session;
    LeaseGroup::PartId part;
    LeaseGroup::Event event;
    MonotonicTime sent_at = {};
  };
  struct CountedAsLost {  // See Lease::CountAsLost.
    SessionId session;
    absl::Status why;
  };
  struct Ticked {};
  using Event =
      std::variant<Opened, SessionEvent, GroupEvent, CountedAsLost, Ticked>;

  // --- Effects ---------------------------------------------------------------
  struct Request {
    SessionId session;
    LeaseGroup::Call request;
    MonotonicTime sent_at;
    // If `target.key` is null, the request uses the session's key.
    LeaseGroup::Target target = {};
    AcquireIntent intent = {};  // Set by LockQueues.
  };
  // A session's new state, after a step that changed its state or validity.
  struct Change {
    SessionId session;
    LeaseState state;
    FencingToken token;
    MonotonicTime valid_until;
    absl::Status why;  // As in LeaseMachine::Effects.
    int slot = kNoSlot;
  };
  struct MarkedDone {  // Answers LeaseGroup::MarkDoneRequested.
    SessionId session;
    absl::Status status;
  };
  struct Effects {
    std::vector<Change> changes;
    std::vector<Request> requests;
    std::vector<MarkedDone> marked_done;
    std::vector<SessionId> removed;
    std::vector<Observation> observations;

    void Clear();
  };

  // Each step reads the Progress of `backend`, unless that is null.
  // REQUIRES: options.Validate().ok().
  explicit LeaseTable(const LeaseOptions& options,
                      const LockBackend* backend = nullptr)
      : options_(options), backend_(backend) {}

  void Step(MonotonicTime now, Event&& event, Effects* effects);
  MonotonicTime NextWakeup() const;

  size_t size() const { return entries_.size(); }
  const LockCounters& counters() const { return counters_; }

  // Counts and emits an observation.
  void Observe(Observation observation, Effects* effects);
  // Observes the renewals and the end of a lease that was granted at `now`.
  void ObserveLease(SessionId session, MonotonicTime now);

  // These methods work like those of LeaseMachine, and return OK for a removed
  // session.
  absl::Status WaitStatus(SessionId session) const;
  absl::Status RenewalStatus(SessionId session) const;

  // If a wait or a renewal is retrying after an error of the store, returns
  // that error. Otherwise returns OK if the store has answered a waiter, and
  // nullopt if nothing is known.
  std::optional<absl::Status> StatusOfRetries() const;

  // Returns the keys of all groups' leases that the store may still have.
  std::vector<std::shared_ptr<const LeaseKey>> GroupKeys() const;

  // Returns how each open wait and lease ends if the client is destroyed at
  // `now`.
  std::vector<Observation> FinalObservations(MonotonicTime now) const;

 private:
  struct Entry {
    Entry(SessionId s, const LeaseOptions& options, uint64_t jitter_seed)
        : session(s), machine(options, jitter_seed) {}

    // Returns what `read` returns for the machine that is in use.
    template <typename Read>
    auto With(Read read) const {
      return group == nullptr ? read(machine) : std::visit(read, *group);
    }

    SessionId session;
    LeaseMachine machine;
    std::unique_ptr<Group> group;
    LeaseState state = LeaseState::kAcquiring;  // After the latest step.
    MonotonicTime valid_until = MonotonicTime::InfinitePast();
    MonotonicTime wakeup = MonotonicTime::InfiniteFuture();
    MonotonicTime since;  // When the wait or the lease began.
    size_t index = 0;     // The entry's position in wakeups_.
    // If this is an error, a release is reported as a loss with this cause.
    absl::Status loss;
    bool is_observed = true;
  };

  void StepEntry(MonotonicTime now, Entry* entry, LeaseMachine::Event&& event,
                 Effects* effects);
  void StepGroup(MonotonicTime now, Entry* entry, GroupEvent&& event,
                 Effects* effects);
  void NoteRenewal(const LeaseMachine::Event& event,
                   LeaseMachine::Answered times);
  template <typename Machine>
  void AfterStep(MonotonicTime now, Entry* entry, const Machine& machine,
                 int slot, absl::Status why, Effects* effects);
  void Remove(Entry* entry);
  void ObserveReply(SessionId session, const LeaseMachine::Event& event,
                    bool is_held, absl::Duration latency, Effects* effects);
  void ObserveChange(MonotonicTime now, Entry* entry, const Change& change,
                     Effects* effects);

  // wakeups_ is a binary min-heap of all entries. Each entry stores its index,
  // so a changed wake-up moves the entry and leaves no stale one behind.
  static bool Before(const Entry* a, const Entry* b);
  void Put(size_t index, Entry* entry);
  void Sift(Entry* entry);

  LeaseOptions options_;
  const LockBackend* backend_;
  uint64_t progress_ = 0;
  LeaseMachine::Answered latest_renewal_;
  LockCounters counters_;
  HashMap<SessionId, std::unique_ptr<Entry>> entries_;
  std::vector<Entry*> wakeups_;
  LeaseMachine::Effects scratch_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_LEASE_TABLE_H_
