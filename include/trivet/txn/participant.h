// SPDX-License-Identifier: Apache-2.0
//
// Participant lets one Resource take part in two-phase commits. Use it with
// your own adapters: it does all I/O through an Executor, a Transport and a
// LogStore that you supply. See src/manual/extend/own-adapters.md.
// ElectedParticipant, in trivet/service.h, builds on this class: it adds
// standbys, and reopens itself after a failure.
//
//   auto shard = Participant::Open(&executor, &net, &log, &tables, "shard-a",
//                                  {});
//   // and from wherever envelopes arrive:
//   (*shard)->Receive(std::move(envelope));
//
// Thread safety: thread-safe.
//
// Destruction: after the destructor returns, neither the resource nor any other
// host interface is called, and the results of earlier calls are ignored. The
// destructor waits for calls to host interfaces that are running on other
// threads, but never for I/O. The destructor may run inside a call to a host
// interface. It runs the pending callbacks of Drain and OnStop, and no callback
// runs afterwards. The next Open on the log resumes unfinished transactions.
//
// After fork(), the child process's copy of the participant does nothing, and
// its Health() returns kFailedPrecondition.

#ifndef TRIVET_TXN_PARTICIPANT_H_
#define TRIVET_TXN_PARTICIPANT_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_counters.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
class ParticipantOpening;
struct RoleAccess;
}  // namespace internal

class TRIVET_EXPORT Participant {
 public:
  // Claims `log`, replays it and calls Resource::Fence. The participant then
  // asks the coordinators for the decisions that it lacks (see InDoubt), and
  // repeats every Apply that may not have finished.
  //
  // Open blocks while it waits for the log and for Resource::Fence. Does not
  // own the pointer arguments, which must outlive the participant. `name` is
  // the participant's transport address, 1 to 512 bytes.
  //
  // Open writes `name` into an empty log. From then on, the log can be opened
  // only under that name. Do not replace a lost log with an empty one, because
  // the participant would forget its yes votes. It would then stop as soon as a
  // coordinator sent the commit of such a forgotten transaction.
  //
  // Returns any error of the log, Resource::Identify or Resource::Fence, or:
  //   kInvalidArgument  `name` or `options` is invalid, or `options` needs
  //                     records larger than the log's RecordSizeMax.
  //   kFailedPrecondition  The log is shared (see LogStore::IsShared), and the
  //                     resource does not implement Fence.
  //   kAborted          A later epoch has claimed the log or the resource.
  //   kDataLoss         The log is damaged, belongs to a coordinator or another
  //                     participant, or was not written for this resource's
  //                     data (see Resource::Identify).
  //   kUnimplemented    A newer version of trivet wrote the log.
  //   kDeadlineExceeded An append to the log has not finished within a minute.
  //                     The limit is 10 s if Open runs on the executor's
  //                     thread. If the log needs that thread to finish an
  //                     append, use OpenAsync.
  static absl::StatusOr<std::unique_ptr<Participant>> Open(
      Executor* executor, Transport* transport, LogStore* log,
      Resource* resource, std::string name, ParticipantOptions options);

  using OpenDone =
      absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<Participant>>) &&>;

  // Like Open, but it returns immediately and calls `done` on the executor. No
  // thread waits for an append. LogStore::Claim, Resource::Identify and
  // Resource::Fence run in tasks of the executor. (An ElectedParticipant calls
  // these three methods on a thread of its own instead.) The pointers must stay
  // valid until `done` is called.
  static void OpenAsync(Executor* executor, Transport* transport, LogStore* log,
                        Resource* resource, std::string name,
                        ParticipantOptions options, OpenDone done);

  ~Participant();

  Participant(const Participant&) = delete;
  Participant& operator=(const Participant&) = delete;

  // Handles an envelope that the transport has received for this participant.
  // The host must call Receive for every such envelope. Receive drops
  // undecodable bytes. It also drops a message about a transaction unless the
  // sender is that transaction's coordinator. Counters() counts both cases.
  // Receive never blocks, but it may run protocol steps on the calling thread.
  void Receive(Envelope envelope);

  // A transaction on which this participant has voted yes, and whose decision
  // it has not learned.
  struct Doubt {
    TxnId id;
    // The time since the vote, or since Open if the transaction was recovered
    // from the log.
    absl::Duration age;
  };

  // Returns the transactions that are in doubt. Monitor this list, because each
  // of these transactions keeps its locks in the resource until the decision
  // arrives.
  std::vector<Doubt> InDoubt() const;

  // Decides an in-doubt transaction without its coordinator (a heuristic
  // decision). Such a decision breaks atomicity if the coordinator decided
  // otherwise. Resolve is meant for operators, for the case that the
  // coordinator's log is permanently lost.
  //
  // OK means only that `decision` was queued. Once `decision` is durable in the
  // log, it is applied and appears in Verdicts(). If the coordinator's decision
  // arrives first, `decision` is ignored.
  //
  // If `id` is already in Verdicts(), Resolve removes that entry and ignores
  // `decision`. The removal is allowed only after the coordinator's own
  // decision has arrived. Without the entry, a late commit from the coordinator
  // would name an unknown transaction, and could stop the participant.
  //   kNotFound            `id` is neither in doubt nor in Verdicts().
  //   kFailedPrecondition  The participant has stopped. Or `id` is in
  //                        Verdicts(), and the coordinator's decision has not
  //                        arrived. Or `decision` is kCommit, and the log lacks
  //                        the branch's work, which Apply needs.
  absl::Status Resolve(const TxnId& id, Decision decision);

  // An operator's decision. If `answer` differs from `decision`, the outcome is
  // mixed: this branch did the opposite of its transaction, and its data needs
  // repair.
  struct Verdict {
    TxnId id;
    // The operator's decision.
    Decision decision = Decision::kAbort;
    // The coordinator's decision, once it is known.
    std::optional<Decision> answer;
  };

  // Returns the durable decisions that were made through Resolve and have not
  // been removed.
  std::vector<Verdict> Verdicts() const;

  // Votes no on new branches from now on. Calls `done` on the executor once the
  // participant has applied the decision of every existing branch and
  // acknowledged every commit. `done` is also called if the participant stops.
  // There is no timeout: a branch in doubt waits for its coordinator, and a
  // failing Apply is retried.
  void Drain(absl::AnyInvocable<void() &&> done);

  // Returns OK, or the reason why the participant stopped permanently. The code
  // is kAborted if another process has taken over the log or the resource. It
  // is kDataLoss if the participant has noticed that its log or its data has
  // lost records, for example because a coordinator has committed a branch that
  // the log does not know. Any other code is an error of the log.
  //
  // A stopped participant sends nothing and no longer calls its resource. To
  // recover, destroy it and call Open again. Note that after kAborted, the new
  // Open takes the log and the resource back from the other process, whose
  // participant then stops.
  absl::Status Health() const;

  // Calls `callback` on the executor once Health() is no longer OK. Destroying
  // a participant that has not stopped does not call `callback`.
  void OnStop(absl::AnyInvocable<void() &&> callback);

  // Lists the branches that are in doubt, that are decided but not yet applied,
  // or that have a mixed outcome (see Verdicts).
  //
  // The result has a warning if Resource::ListPrepared fails. It also has the
  // warnings of Resource::SafetyWarnings.
  //
  // Status sorts all branches that the participant has in memory, so call it
  // only about as often as a health check.
  RoleStatus Status() const;

  // Returns the totals since Open.
  TxnCounters Counters() const;

 private:
  friend class internal::ParticipantOpening;
  friend struct internal::RoleAccess;
  class Impl;
  explicit Participant(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_PARTICIPANT_H_
