// SPDX-License-Identifier: Apache-2.0
//
// Resource: the data that a transaction changes, such as tables, files or
// balances. Implement this interface, and pass it to Participant::Open or to
// ElectedParticipant::Start. See src/manual/extend/own-resource.md and
// examples/03_transfer_money.
//
// You must implement ListPrepared, Prepare and Apply. Also implement
// PrepareOnce, or every Commit fails with kUnimplemented, and only TryCommit
// works. Implement Fence if the participant has standbys. The other methods are
// optional.
//
//   participant                     resource
//        | -- Prepare(id, work) ------> |   reserve, persist, sync
//        | <------------------ kYes --- |
//        |        ...                   |   stay prepared, even after a crash
//        | -- Apply(id, decision) ----> |   commit or roll back
//        | <-------------------- OK --- |

#ifndef TRIVET_TXN_RESOURCE_H_
#define TRIVET_TXN_RESOURCE_H_

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
class Markers;
struct ResourceAccess;
}  // namespace internal

// The Participant calls these methods from any thread, with none of its mutexes
// held. Calls for one transaction never overlap, but calls for different
// transactions may overlap. A method that takes a `done` callback must start
// its work and return without waiting for a disk, a server or a row, because
// blocking stalls all of the participant's transactions. If your store's client
// blocks, queue the calls for a thread of your own; see
// src/manual/extend/own-adapters.md.
//
// Call `done` exactly once, on any thread, before or after the method returns.
// Report kYes or OK only once the result is durable. `done` may call the
// resource again, so do not call `done` while holding a mutex that these
// methods need. It is safe to call or destroy `done` after the participant is
// destroyed. Every `done` must be called or destroyed by the time that both the
// resource and its executor are destroyed.
//
// Identify and Fence may block, but must not wait for the host's event loop,
// because Participant::Open calls them and may itself run on the loop's thread.
//
// The arguments have these limits:
//   id           552 bytes as text; see TxnId
//   coordinator  TxnId::kCoordinatorBytesMax (512)
//   participant  Envelope::kNameBytesMax (512)
//   epoch        kLogEpochMax (2^63 - 1)
//   key          CommitOptions::kKeyBytesMax (256), of any byte values
//   work         ParticipantOptions::max_work_bytes, 1 MiB by default
// Store each argument whole, because two ids or keys may differ only in their
// last byte. If your store cannot hold a value, never truncate it. Instead,
// vote no on such an id, and fail the Fence of such a name or epoch.
//
// To wrap a Resource, derive from ResourceWrapper, which forwards every method.
// A wrapper that derives directly from Resource hides the records with which
// trivet's own resources detect a lost commit.
class TRIVET_EXPORT Resource {
 public:
  virtual ~Resource() = default;

  // --- Required --------------------------------------------------------------

  // Lists the transactions that are prepared for this participant. The
  // participant calls this method when it opens, and then at the interval
  // ParticipantOptions::orphan_scan. If the participant does not know a listed
  // id, it asks the coordinator for the decision. Such an unknown id is left
  // behind by an uncertain no vote (see Prepare), or by a crash before the vote
  // was logged. After an error, the participant calls ListPrepared again.
  virtual void ListPrepared(
      absl::AnyInvocable<void(absl::StatusOr<std::vector<TxnId>>) &&> done) = 0;

  // Prepares `work` and votes. kYes promises that Apply will succeed with
  // either decision, even after a restart. If the vote is lost, as in a crash,
  // Prepare may be called again for the same id, and must then reuse or replace
  // the prepared state.
  //
  // To reject the work, as for insufficient funds, vote Vote::Refusal. Refuse
  // only work that fails however the prepared branches end, and otherwise vote
  // Vote::Conflict. After any no vote but a refusal, the work may be tried
  // again under a new id, until the caller's timeout. After any vote but
  // Vote::Yes and Vote::Failure, nothing may be prepared for `id`, then or
  // later.
  //
  // If you do not know whether the branch is prepared, as after a request that
  // has timed out, vote Vote::Failure. If the branch is prepared, or becomes
  // prepared later, ListPrepared must list it, also after a restart. trivet
  // then calls Apply with kAbort and an empty `work`. After a no vote, Apply is
  // called only for an id that ListPrepared lists.
  //
  // trivet does not isolate branches from each other. Lock each row before
  // reading it, or reserve what the work needs, and keep these locks and
  // reservations until Apply. They must survive a restart, and be back in force
  // before the first Prepare. It is too late to restore them in ListPrepared,
  // because new work can arrive before ListPrepared has answered. Note that
  // some stores, such as RocksDB, recover prepared transactions without their
  // locks.
  //
  // If another branch has locked a row, vote Vote::Conflict, or wait for the
  // row. A wait must not delay the Apply of the branch that has the lock. Limit
  // the wait, because two transactions can wait for each other at different
  // participants.
  virtual void Prepare(const TxnId& id, std::string work,
                       absl::AnyInvocable<void(Vote) &&> done) = 0;

  // Commits or aborts the prepared `work`. Must be idempotent: after a crash it
  // may be called again with the same work. Aborting an unknown id must
  // succeed. `work` is empty if the participant's log has no record of the id.
  // After an error, the participant calls Apply again, with backoff.
  virtual void Apply(const TxnId& id, Decision decision, std::string work,
                     absl::AnyInvocable<void(absl::Status) &&> done) = 0;

  // --- For requests with an idempotency key ----------------------------------

  // The work of a request, with its idempotency key.
  struct KeyedWork {
    std::string key;
    std::string work;
    // Whether a refusal of this work must be stored. It is false while the data
    // may still lack an earlier commit, which could make the work acceptable.
    bool stores_refusal = true;
  };

  // Replaces Prepare for a transaction with an idempotency key. Store the key,
  // the work and Vote::result atomically with the commit. Look the key up
  // before you run the work, and vote for the first case that holds:
  //   It cannot be looked up             Failure
  //   Another id is prepared with it     KeyInProgress
  //   It has committed with this work    ReadOnly, with the stored result
  //   It was refused with this work      RepeatedRefusal, as it was stored
  //   It was used with other work        OtherWork
  //   Otherwise                          as Prepare, but never ReadOnly
  //
  // A refusal must be final, because a delayed copy of the request could
  // otherwise commit after the caller has tried again with a new key. So if you
  // refuse the work and `stores_refusal` is true, store the key, the work and
  // the refusal durably, and then vote Vote::StoredRefusal. That write must be
  // atomic with the look-up, and must respect Fence. If the write fails, vote
  // Vote::Failure. A plain Vote::Refusal fails the request with kUnimplemented.
  // If `stores_refusal` is false, store nothing, and vote Vote::Refusal.
  //
  // Keep a refusal for as long as the key of a commit.
  virtual void PrepareOnce(const TxnId& id, KeyedWork request,
                           absl::AnyInvocable<void(Vote) &&> done);

  // Returns the Vote::result that PrepareOnce has stored with the idempotency
  // key `key`, or nullopt if the key has not committed, as after a refusal.
  // Fails with kUnavailable while a branch with the key is prepared.
  // NOLINTBEGIN(performance-unnecessary-value-param): overrides keep them.
  virtual void FindKey(
      std::string /*key*/,
      absl::AnyInvocable<void(absl::StatusOr<std::optional<std::string>>) &&>
          done) {
    std::move(done)(
        absl::UnimplementedError("the resource does not implement FindKey"));
  }
  // NOLINTEND(performance-unnecessary-value-param)

  // --- For a participant with standbys ---------------------------------------

  // Prevents all processes that have earlier served as `participant` from
  // changing the data. Implement it if the participant has standbys. Without
  // Fence, a process that has been replaced but is still running goes on
  // preparing and applying at the same time as its successor.
  //
  // `epoch` is the epoch of the participant's log. Participant::Open calls
  // Fence once it has become the log's only writer, and before it calls any
  // method that takes a `done`. Fence may block. If the log is shared, an
  // earlier call with epoch 0 may test whether Fence is implemented.
  //
  // Fence must store `epoch` durably with the data, unless the stored epoch is
  // at least as large. It must also remember `epoch` in this object. Every
  // other method must copy the remembered epoch as soon as it is called, and
  // not when its queued work runs. The method must then compare its copy with
  // the durably stored epoch, in the same atomic step in which it changes the
  // data.
  //
  // After Fence has returned OK, no call whose copy of the epoch is smaller may
  // change anything, in any process. For such a call, Prepare votes no, and
  // Apply and ListPrepared fail with kAborted. kAborted stops the participant,
  // so do not return that code for any other failure.
  //   kAborted          An epoch at or above `epoch` was stored before.
  //   kInvalidArgument  The resource cannot store so large an epoch or name.
  //   kUnimplemented    The resource has no fence. Open continues without one,
  //                     unless the log is shared (see LogStore::IsShared).
  virtual absl::Status Fence(const std::string& /*participant*/,
                             Epoch /*epoch*/) {
    return absl::UnimplementedError("the resource does not implement Fence");
  }

  // --- Optional: to detect lost data -----------------------------------------

  // The result of Identify.
  class Identity {
   public:
    Identity() = default;
    Identity(std::string own_id, Epoch last_epoch = 0, std::string where = {})
        : id(std::move(own_id)), epoch(last_epoch), place(std::move(where)) {}

    // 1 to 256 random bytes, which the resource has stored when it created the
    // data.
    std::string id;
    // The epoch that Fence stored last, or 0.
    Epoch epoch = 0;

    // Optional: the location of the data, such as an absolute path. A copy of
    // the data has the same `id`, so ElectedParticipant uses the location to
    // recognize a copy, and refuses to run on it. The value must be the same in
    // the participant and all its standbys, and must differ for a copy.
    std::string place;

   private:
    friend struct internal::ResourceAccess;
    bool has_markers_ = false;
  };

  // Identify returns the identity of the data, so that Participant::Open can
  // check that the data and the participant's log belong together. Open calls
  // Identify before Fence, and stores the identity in the log. This costs Open
  // two appends to the log.
  //
  // Open fails with kDataLoss, and rolls nothing back, if the log and the data
  // do not match. They do not match if the log or the data was lost, belongs to
  // another installation, or was restored from a backup that is older than the
  // last Open.
  //
  // Identify may block. Implement it only together with Fence.
  //   kUnimplemented  The resource has no identity. Open checks nothing.
  virtual absl::StatusOr<Identity> Identify(
      const std::string& /*participant*/) {
    return absl::UnimplementedError("the resource does not implement Identify");
  }

  // --- Optional: warnings and hints ------------------------------------------

  // Returns one warning for each unsafe condition that does not stop the
  // resource. Each warning names the remedy. Participant::Status shows the
  // warnings. This method must not block.
  virtual std::vector<std::string> SafetyWarnings() const { return {}; }

  // A hint that transaction `id` has aborted while its Prepare or PrepareOnce
  // may still be queued or running. The resource may drop or cancel that work,
  // but must still call the `done` of that Prepare or PrepareOnce. If the
  // resource votes yes anyway, Apply follows as usual.
  //
  // Unlike the other methods, this one may overlap with another call for `id`.
  // Ignore the hint if the resource has already voted on `id`. This method must
  // not block.
  virtual void InterruptAbortedBranch(const TxnId& /*id*/) {}

  // --- Optional: for use without a Participant -------------------------------

  // A resource can also be used without a Participant: the adapter
  // ResourceDatabase lets it take part in a DatabaseTransaction. This method
  // marks the resource as used in that way, under the name `database`.
  // ResourceDatabase calls this method in place of Identify and Fence, and
  // repeats the call until it succeeds.
  //
  // After this method has succeeded, all processes that pass the same
  // `database` may use the data concurrently. The resource must then refuse to
  // serve a Participant, because a Participant would abort the branches of
  // those processes. This method may block.
  //   kFailedPrecondition  The resource serves a Participant.
  virtual absl::Status JoinDatabases(const std::string& /*database*/) {
    return absl::OkStatus();
  }

 private:
  friend class ResourceWrapper;
  friend struct internal::ResourceAccess;
  virtual internal::Markers* markers() { return nullptr; }
};

// Returns the CommitOptions::trace of `id`, while this thread is inside the
// call of Resource::Prepare or PrepareOnce for that id. Otherwise returns "".
TRIVET_EXPORT std::string TraceOfBranch(const TxnId& id);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_RESOURCE_H_
