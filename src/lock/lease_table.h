// SPDX-License-Identifier: Apache-2.0
//
// LeaseTable: combines a client's lease machines into one machine, so the
// client needs one pump and one timer for any number of leases.
//
//   SessionEvent{7, Renewed} --> steps session 7 --> its requests and changes
//   Ticked                   --> steps the sessions that are due
//
// Opened adds a session. When its machine has finished, the table removes it
// and lists it in `removed`. Events for a removed session are dropped.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_LOCK_LEASE_TABLE_H_
#define TRIVET_SRC_LOCK_LEASE_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <variant>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "src/lock/observation.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lease_machine.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_observer.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT LeaseTable {
 public:
  using SessionId = uint64_t;

  // --- Events ----------------------------------------------------------------
  struct Opened {  // REQUIRES: `session` was never used before.
    SessionId session;
    uint64_t jitter_seed;
    LeaseMachine::Started started;
  };
  struct SessionEvent {
    SessionId session;
    LeaseMachine::Event event;
    MonotonicTime sent_at = {};  // For a reply: Request::sent_at.
  };
  struct CountedAsLost {  // See Lease::CountAsLost.
    SessionId session;
    absl::Status why;
  };
  struct Ticked {};
  using Event = std::variant<Opened, SessionEvent, CountedAsLost, Ticked>;

  // --- Effects ---------------------------------------------------------------
  struct Request {
    SessionId session;
    LeaseMachine::Request request;
    MonotonicTime sent_at;
  };
  // A session's new state, after a step that changed its state or validity.
  struct Change {
    SessionId session;
    LeaseState state;
    FencingToken token;
    MonotonicTime valid_until;
    absl::Status why;  // As in LeaseMachine::Effects.
  };
  struct Effects {
    std::vector<Change> changes;
    std::vector<Request> requests;
    std::vector<SessionId> removed;
    std::vector<Observation> observations;

    void Clear();
  };

  // REQUIRES: options.Validate().ok().
  explicit LeaseTable(const LeaseOptions& options) : options_(options) {}

  void Step(MonotonicTime now, Event&& event, Effects* effects);
  MonotonicTime NextWakeup() const;

  size_t size() const { return entries_.size(); }
  const LockCounters& counters() const { return counters_; }

  // As in LeaseMachine. OK for a removed session.
  absl::Status WaitStatus(SessionId session) const;
  absl::Status RenewalStatus(SessionId session) const;

  // How each open wait and lease ends if the client is destroyed at `now`.
  std::vector<Observation> FinalObservations(MonotonicTime now) const;

 private:
  struct Entry {
    Entry(SessionId s, const LeaseOptions& options, uint64_t jitter_seed)
        : session(s), machine(options, jitter_seed) {}

    SessionId session;
    LeaseMachine machine;
    MonotonicTime wakeup = MonotonicTime::InfiniteFuture();
    MonotonicTime since;  // When the wait or the lease began.
    size_t index = 0;     // In wakeups_.
    absl::Status loss;    // If not OK, a release counts as this loss.
  };

  void StepEntry(MonotonicTime now, Entry* entry, LeaseMachine::Event&& event,
                 Effects* effects);
  void Remove(Entry* entry);
  void Observe(Observation observation, Effects* effects);
  void ObserveRenewal(MonotonicTime now, const SessionEvent& event,
                      Effects* effects);
  void ObserveChange(MonotonicTime now, Entry* entry, LeaseState before,
                     Effects* effects);

  // wakeups_ is a binary min-heap of all entries. Each entry stores its index,
  // so a changed wake-up moves the entry and leaves no stale one behind.
  static bool Before(const Entry* a, const Entry* b);
  void Put(size_t index, Entry* entry);
  void Sift(Entry* entry);

  LeaseOptions options_;
  LockCounters counters_;
  absl::flat_hash_map<SessionId, std::unique_ptr<Entry>> entries_;
  std::vector<Entry*> wakeups_;
  LeaseMachine::Effects scratch_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_LEASE_TABLE_H_
