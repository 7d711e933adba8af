// SPDX-License-Identifier: Apache-2.0
//
// With these functions, an operator repairs two-phase commits that are stuck or
// have lost data. The functions perform the same repairs as the `trivet txn`
// command, but on any LogStore and Resource. See
// src/manual/operate/stuck-transactions.md for the steps.
//
//   auto accepted = AcceptLoss({{"shard-a", &log, &tables}});
//
// Each function takes the roles whose logs and data this process can reach. One
// role is enough. If you pass several roles, the function checks their logs and
// data against each other.
//
// Destroy each role's Coordinator or Participant object before the call, and
// open the role again afterwards. The reason is that the functions read each
// log with LogStore::Claim, which makes the caller the log's only writer. A
// role that is still running on that log would stop. The functions may also
// call Resource::Fence, as Participant::Open does, unless the resource and the
// log do not belong together. To inspect a running role, use its Status().
//
// The functions block. After an error or a crash, repeat the call. Each
// function returns any error of a log or resource, or:
//   kInvalidArgument   A StoppedRole lacks a required field, or its log belongs
//                      to another role.
//   kDeadlineExceeded  A log or resource did not call back within
//                      RepairOptions::timeout. A late callback is safe.
//
// Thread safety: calls that share no log or resource may overlap.

#ifndef TRIVET_TXN_REPAIR_H_
#define TRIVET_TXN_REPAIR_H_

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// A coordinator or participant that is not running, with the arguments of its
// Open. The pointers are not owned.
struct StoppedRole {
  std::string name;
  // The role's log. If that log is lost, pass the new, empty log.
  LogStore* log = nullptr;
  // The participant's data. It is null for a coordinator, and for a participant
  // whose data is permanently lost.
  Resource* resource = nullptr;

  // The epoch to pass to LogStore::Claim. 0 means the log's last epoch plus
  // one. If the role normally uses a lease's fencing token as its epoch, pass a
  // new token for each call.
  Epoch epoch = 0;
};

// How a repair waits for the callbacks of a log or resource.
struct RepairOptions {
  // The longest wait for each callback.
  absl::Duration timeout = absl::Seconds(30);

  // Set `poll` if the callbacks run on the calling thread's event loop. `poll`
  // is called repeatedly during a wait. Each call must run that loop once,
  // without blocking.
  std::function<void()> poll = {};
};

// What the given roles have stored about one transaction.
struct StoredTransaction {
  // One participant's branch.
  struct Part {
    std::string participant;
    // The branch's state as text for people, as `trivet txn show` prints it.
    std::string state;
    // True if the branch is neither committed nor rolled back yet.
    bool is_prepared = false;
    // The decision that this participant has stored, if any.
    std::optional<Decision> decision;
    std::optional<std::string> work;
  };

  TxnId id;
  // The coordinator's decision, if a log or a marker shows it. nullopt does not
  // prove an abort.
  std::optional<Decision> decision;
  std::vector<Part> branches;
};

// The result of InspectRoles and AcceptLoss. The texts are for people.
struct RepairReport {
  std::vector<StoredTransaction> transactions;
  std::vector<std::string> losses;
  // Describes each log or resource that InspectRoles could not read completely,
  // and why. The report may lack their transactions and losses.
  std::vector<std::string> unread;
};

// Like `trivet txn list`. Returns the unfinished transactions, and the losses
// of data that AcceptLoss would accept. To find the losses, it audits each
// resource that has markers against the given logs.
TRIVET_EXPORT absl::StatusOr<RepairReport> InspectRoles(
    const std::vector<StoppedRole>& roles, const RepairOptions& options = {});

// Like `trivet txn show`. Returns one transaction, even a finished one.
//   kNotFound  These roles no longer have a record of it, or never had one.
TRIVET_EXPORT absl::StatusOr<StoredTransaction> InspectTransaction(
    const std::vector<StoppedRole>& roles, const TxnId& id,
    const RepairOptions& options = {});

// Like `trivet txn resolve`. Commits or aborts the prepared branches of `id`,
// without waiting for the coordinator. Each participant applies the decision
// after its next Open, at the latest. The call cannot be undone. It breaks
// atomicity if a role that is missing from `roles` has decided otherwise.
//   kNotFound            These roles have no record of `id`.
//   kFailedPrecondition  One of `roles` has stored the opposite decision, or
//                        no branch is prepared. Or a participant's log lacks
//                        the work to commit; pass that work to RestoreCommit.
TRIVET_EXPORT absl::Status ResolveTransaction(
    const std::vector<StoppedRole>& roles, const TxnId& id, Decision decision,
    const RepairOptions& options = {});

// Like `trivet txn accept`. Accepts a loss of data, so that the roles that
// stopped with kDataLoss can open again. The call cannot be undone, and repairs
// no data, so never call it unattended.
//
// Returns the accepted losses. It also returns the committed transactions whose
// branch was lost, as far as the markers reveal them. Repair the data of those
// transactions by hand, because the logs no longer keep their work.
//
// If `roles` lacks a coordinator, or the participant's log and data are both
// new, its next audit may find a further loss. The participant then stops
// again, and you must call AcceptLoss again.
//   kNotFound            These roles show no loss.
//   kFailedPrecondition  A commit that seems lost can still be saved. The
//                        message says how.
TRIVET_EXPORT absl::StatusOr<RepairReport> AcceptLoss(
    const std::vector<StoppedRole>& roles, const RepairOptions& options = {});

// Writes a commit back into a participant's log that has lost it. Only a
// participant whose resource has no markers needs this function. Such a
// participant stops whenever its coordinator resends a commit that is missing
// from the participant's log. To find the commits that the coordinator resends,
// look for kUnacknowledged in Coordinator::Status().
//
// If the resource still has the prepared branch, this call commits the branch
// with `work`. `work` may be empty if Resource::Apply does not read it. If the
// resource no longer has the branch, the commit counts as already applied.
//   kFailedPrecondition  The log has an abort of `id`, or different work for
//                        `id`. The code is also returned if the role needs
//                        AcceptLoss first, or its resource has markers.
TRIVET_EXPORT absl::Status RestoreCommit(const StoppedRole& participant,
                                         const TxnId& id,
                                         const std::string& work,
                                         const RepairOptions& options = {});

// Like `trivet txn retire`. Makes the coordinators in `roles` stop waiting for
// the acknowledgements of `participant`, which will not return. The participant
// must never start again while its data still has prepared branches. A commit
// that the participant has not applied remains incomplete: its changes exist
// only at the other participants.
//
// With the roles of an embed::StoppedHost, `participant` is another node. The
// Host then sends that node no messages, until it receives one from that node.
//
// The call can also mark the branches in the participant's own log as finished.
// For that, `roles` must contain the participant, with a null `resource`, and
// the participant's coordinators. Returns a description of each change.
//   kNotFound            None of the roles waits for `participant`.
//   kFailedPrecondition  `participant` has a prepared branch, or a loss that
//                        needs AcceptLoss first.
TRIVET_EXPORT absl::StatusOr<std::vector<std::string>> RetireParticipant(
    const std::vector<StoppedRole>& roles, const std::string& participant,
    const RepairOptions& options = {});

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_REPAIR_H_
