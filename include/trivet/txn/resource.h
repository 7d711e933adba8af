// SPDX-License-Identifier: Apache-2.0
//
// Resource: the data that a transaction changes, such as tables, files or
// balances. The host implements it. See src/manual/transactions/own-resource.md
// and examples/03_transfer_money.
//
//   participant                     resource
//        | -- Prepare(id, work) ------> |   reserve, persist, sync
//        | <------------------ kYes --- |
//        |        ...                   |   stay prepared, even after a crash
//        | -- Apply(id, decision) ----> |   commit or roll back
//        | <-------------------- OK --- |

#ifndef TRIVET_TXN_RESOURCE_H_
#define TRIVET_TXN_RESOURCE_H_

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
class ResourceData;
}  // namespace internal

// The Participant calls these methods from any thread, with none of its mutexes
// held. Calls for one transaction never overlap, but calls for different
// transactions may overlap. A method that takes a `done` callback must start
// its work and return without waiting, because blocking stalls all of the
// participant's transactions.
//
// Call `done` exactly once, on any thread or inside the call. Report kYes or OK
// only once the result is durable. `done` may call the resource again, so do
// not call `done` while holding a mutex that these methods need. It is safe to
// call or destroy `done` after the participant is destroyed. Every `done` must
// be called or destroyed by the time that both the resource and its executor
// are destroyed.
//
// Identify, Fence and FenceWithMarkers may block, but must not wait for the
// host's event loop, because a participant may be opened on the loop's thread.
//
// To wrap a Resource, derive from ResourceWrapper, which forwards every method.
class TRIVET_EXPORT Resource {
 public:
  virtual ~Resource() = default;

  // Lists the transactions that are prepared for this participant. Called at
  // Open and then every ParticipantOptions::orphan_scan. If the participant
  // does not know a listed id, it asks the coordinator for the decision. Such
  // an id remains if the process crashes after Prepare, but before the
  // participant has logged its vote. After an error, the participant calls
  // ListPrepared again.
  virtual void ListPrepared(
      absl::AnyInvocable<void(absl::StatusOr<std::vector<TxnId>>) &&> done) = 0;

  // Prepares `work` and votes. kYes promises that Apply will succeed with
  // either decision, even after a restart. After kNo or kReadOnly, nothing may
  // stay prepared, and Apply is not called. If a crash loses the vote, Prepare
  // may be called again for the same id, and must then reuse or replace the
  // prepared state.
  //
  // trivet does not isolate branches from each other. Lock each row before
  // reading it, or reserve what the work needs, and keep these locks and
  // reservations until Apply. They must survive a restart, and be back in force
  // before the first Prepare, because new work can arrive before ListPrepared
  // has answered. Note that some stores, such as RocksDB, recover prepared
  // transactions without their locks.
  //
  // If another branch has locked a row, vote kNo with the obstacle
  // Vote::kConflict, or wait for the row. A wait must not delay the Apply of
  // the branch that has the lock. Limit the wait, because two transactions can
  // wait for each other at different participants.
  virtual void Prepare(const TxnId& id, std::string work,
                       absl::AnyInvocable<void(Vote) &&> done) = 0;

  // Commits or aborts the prepared `work`. Must be idempotent: after a crash it
  // may be called again with the same work. Aborting an unknown id must
  // succeed. `work` is empty if the participant has no record of the id. After
  // an error, the participant calls Apply again, with backoff.
  virtual void Apply(const TxnId& id, Decision decision, std::string work,
                     absl::AnyInvocable<void(absl::Status) &&> done) = 0;

  // Prevents all processes that have earlier served as `participant` from
  // changing the data. Implement it if the participant has standbys. Without
  // Fence, a process that has been replaced but is still running goes on
  // preparing and applying at the same time as its successor.
  //
  // Participant::Open calls Fence after it has claimed the log at `epoch`, and
  // before any method that takes a `done`. Fence may block. Store `epoch`
  // durably with the data, unless the stored epoch is at least as large. Also
  // remember `epoch` in this object. Each later call of another method must
  // copy the remembered epoch at the moment of the call. That call must then
  // compare its copy with the durably stored epoch, in the same atomic step in
  // which it changes the data.
  //
  // After Fence has returned OK, no call with a smaller epoch may change
  // anything, in any process. For such a call, Prepare votes no, and Apply and
  // ListPrepared fail with kAborted. kAborted stops the participant, so do not
  // return that code for any other failure. A wrapper around a Resource must
  // forward this method.
  //   kAborted        An epoch at or above `epoch` was stored before.
  //   kUnimplemented  The resource has no fence. Open continues without one.
  virtual absl::Status Fence(const std::string& /*participant*/,
                             Epoch /*epoch*/) {
    return absl::UnimplementedError("the resource does not implement Fence");
  }

  // Replaces Prepare for a transaction with a RunOptions::key. Store the key,
  // the work and the result atomically with the commit. Vote as follows:
  //   The key has committed with this work   kReadOnly, with the stored result
  //   The key has committed with other work  kNo, as a refusal, with kOtherWork
  //   Another id is prepared with the key    kNo, with kKeyInProgress
  //   The key cannot be looked up            kNo, not as a refusal
  //   Otherwise                              as Prepare, but never kReadOnly
  // A wrapper around a Resource must forward this method.
  // NOLINTBEGIN(performance-unnecessary-value-param): overrides keep them.
  virtual void PrepareOnce(const TxnId& /*id*/, std::string /*key*/,
                           std::string /*work*/,
                           absl::AnyInvocable<void(Vote) &&> done) {
    Vote vote(Vote::kNo, kNoPrepareOnce);
    vote.is_refusal = true;
    std::move(done)(std::move(vote));
  }
  // NOLINTEND(performance-unnecessary-value-param)
  static constexpr char kNoPrepareOnce[] =
      "the resource does not implement PrepareOnce, which a request key needs";
  // If a vote has this text as its Vote::reason, the coordinator sets
  // Outcome::key_has_committed.
  static constexpr char kOtherWork[] = "the key was used for other work";
  // A no vote with this text as its Vote::reason counts neither as a refusal
  // nor as a failure of the resource.
  static constexpr char kKeyInProgress[] =
      "another transaction with this key is in progress";

  // Identify returns the identity of the data, which ties the resource to one
  // log. Participant::Open calls it before Fence, stores the id in the log, and
  // waits for two appends to the log.
  //
  // Open fails with kDataLoss, and rolls nothing back, if the log and the data
  // do not match. They do not match if the log or the data was lost, belongs to
  // another installation, or was restored from a backup that is older than the
  // last Open.
  //
  // Identify may block. Implement it only together with Fence. A wrapper must
  // forward this method.
  //   kUnimplemented  The resource has no identity. Open checks nothing.
  struct Identity {
    // 1 to 256 random bytes, which the resource has stored when it created the
    // data.
    std::string id;
    // The epoch that Fence stored last, or 0.
    Epoch epoch = 0;

    // Optional: where the data is, such as an absolute path. The value must be
    // the same in the participant and all its standbys, and differ for a copy
    // of the data. ElectedParticipant uses the value to refuse to run on a
    // copy.
    std::string place = {};

    // Whether the resource implements FenceWithMarkers. If this is true but
    // FenceWithMarkers returns kUnimplemented, the participant warns that a
    // wrapper does not forward that method.
    bool has_markers = false;
  };
  virtual absl::StatusOr<Identity> Identify(
      const std::string& /*participant*/) {
    return absl::UnimplementedError("the resource does not implement Identify");
  }

  // Marks the resource as a database for DatabaseTransaction. ResourceDatabase
  // calls this method in place of Identify and Fence, and repeats it until it
  // succeeds. From then on, all processes that pass the same `database` may use
  // the data concurrently. The resource must then refuse to serve a
  // Participant, because a Participant would abort the branches of those
  // processes. This method may block. A wrapper must forward this method.
  //   kFailedPrecondition  The resource serves a Participant.
  virtual absl::Status JoinDatabases(const std::string& /*database*/) {
    return absl::OkStatus();
  }

  // Returns one warning for each unsafe condition that does not stop the
  // resource. Each warning names the remedy. Participant::Status shows the
  // warnings. This method must not block.
  virtual std::vector<std::string> SafetyWarnings() const { return {}; }

  // Returns the result that was stored with `key`, or nullopt if the key has
  // not committed. Fails with kUnavailable while a branch with the key is
  // prepared. A wrapper must forward this method.
  // NOLINTBEGIN(performance-unnecessary-value-param): overrides keep them.
  virtual void FindKey(
      std::string /*key*/,
      absl::AnyInvocable<void(absl::StatusOr<std::optional<std::string>>) &&>
          done) {
    std::move(done)(
        absl::UnimplementedError("the resource does not implement FindKey"));
  }

  // FenceWithMarkers and Audit let a participant notice a lost commit.
  // PostgresResource and SqliteResource implement them, by the rules under
  // "Markers and audits" in src/txn/DESIGN.md. A wrapper must forward both.
  //
  // FenceWithMarkers does all that Fence does, and turns markers on. If it
  // returns kUnimplemented, Participant::Open calls Fence instead.
  //
  // A *marker* is a row with a branch's transaction id. Each branch that runs
  // in this epoch commits its marker together with its changes. Apply then
  // needs no `work`. Apply must fail with kDataLoss if it is asked to commit an
  // id that has neither a prepared branch nor a marker.
  //
  // If the previous epoch wrote no markers, audits must skip the branches that
  // ran without markers. `waivers` identifies those branches: for each id in
  // `waivers`, skip all branches that have the same coordinator and a lower
  // transaction number.
  //
  // FenceWithMarkers fails with kDataLoss if an audit has found a loss that no
  // operator has accepted yet.
  virtual absl::Status FenceWithMarkers(const std::string& /*participant*/,
                                        Epoch /*epoch*/,
                                        const std::vector<TxnId>& /*waivers*/) {
    return absl::UnimplementedError("the resource has no markers");
  }

  // Compares the markers with the coordinator's count of commits (see audit.h),
  // and stores any difference as a finding. Calls for one coordinator never
  // overlap. Fails like ListPrepared.
  virtual void Audit(
      const std::string& /*coordinator*/, AuditRequest /*request*/,
      absl::AnyInvocable<void(absl::StatusOr<AuditResult>) &&> done) {
    std::move(done)(absl::UnimplementedError(
        "a wrapper that forwards FenceWithMarkers must forward Audit too"));
  }
  // NOLINTEND(performance-unnecessary-value-param)

  // Gives the functions of repair.h access to the markers of a resource that
  // trivet supplies. Your own resource does not implement it. It may block. A
  // wrapper must forward this method.
  using RepairAccess = std::shared_ptr<internal::ResourceData>;
  virtual absl::StatusOr<RepairAccess> OpenForRepair(
      const std::string& /*participant*/) {
    return absl::UnimplementedError(
        "the resource does not implement OpenForRepair");
  }

  // A hint that transaction `id` has aborted while its Prepare or PrepareOnce
  // may still be queued or running. The resource may drop or cancel that work,
  // but must still call its `done`. If the resource votes yes anyway, Apply
  // follows as usual.
  //
  // Unlike the other methods, this one may overlap with another call for `id`.
  // Ignore the hint if the resource has already voted on `id`. This method must
  // not block. A wrapper should forward this method.
  virtual void InterruptAbortedBranch(const TxnId& /*id*/) {}
};

// Returns the RunOptions::trace of `id`, while this thread is inside the call
// of Resource::Prepare or PrepareOnce for that id. Otherwise returns "".
TRIVET_EXPORT std::string TraceOfBranch(const TxnId& id);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_RESOURCE_H_
