// SPDX-License-Identifier: Apache-2.0
//
// The repairs of `trivet txn`, as functions on any LogStore and Resource. See
// src/manual/operate/lost-data.md and stuck-transactions.md for the steps.
//
//   auto accepted = AcceptLoss({{"shard-a", &log, &tables}});
//
// Each function takes the roles that this process can reach, and one is enough.
// With more roles, it checks them against each other.
//
// Destroy those roles first, and open them again afterwards. A LogStore is read
// by claiming it, so every function deposes a role that is still running. It
// may also fence a resource that fits its log, as Participant::Open does. To
// watch a running role, use its Status().
//
// The functions block. After an error or a crash, repeat the call. Each returns
// any error of a log or resource, or:
//   kInvalidArgument   A role is incomplete, or its log has another owner.
//   kDeadlineExceeded  A callback is overdue; see RepairOptions. It may still
//                      run later, which is safe.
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
  LogStore* log = nullptr;  // In place of a lost log, pass the new, empty one.
  // Null for a coordinator, and for a participant whose data is gone for good.
  Resource* resource = nullptr;

  // The epoch to claim, as in the role's options. If those take a lease's
  // token, pass a new token for each call.
  Epoch epoch = 0;

  // Only for a resource whose Audit you have written yourself. Describes its
  // stored findings, or returns "". If `accept` is true, it also corrects the
  // markers and counts, and deletes the findings.
  std::function<absl::StatusOr<std::string>(bool accept)> review_findings = {};
};

// How a repair waits for the callbacks of a log or resource.
struct RepairOptions {
  absl::Duration timeout = absl::Seconds(30);  // For each callback.

  // Set it if those callbacks run on the calling thread's event loop. It is
  // called repeatedly during a wait, and must run that loop once, without
  // blocking.
  std::function<void()> poll = {};
};

// What the given roles have stored about one transaction.
struct StoredTransaction {
  // One participant's branch.
  struct Part {
    std::string participant;
    std::string state;         // For people, as `trivet txn show` prints it.
    bool is_prepared = false;  // It is neither committed nor rolled back.
    std::optional<Decision> decision;  // That this participant has stored.
    std::optional<std::string> work;
  };

  TxnId id;
  // The coordinator's, if a log or a marker shows it. nullopt does not prove an
  // abort.
  std::optional<Decision> decision;
  std::vector<Part> branches;
};

// The result of InspectRoles and AcceptLoss. The texts are for people.
struct RepairReport {
  std::vector<StoredTransaction> transactions;
  std::vector<std::string> losses;
  std::vector<std::string> unread;  // What InspectRoles omits, and why.
};

// `trivet txn list`: returns the unfinished transactions, and the losses that
// AcceptLoss would accept. It audits each resource that has markers against the
// given logs.
TRIVET_EXPORT absl::StatusOr<RepairReport> InspectRoles(
    const std::vector<StoppedRole>& roles, const RepairOptions& options = {});

// `trivet txn show`: returns one transaction, even a finished one.
//   kNotFound  These roles no longer have a record of it, or never had one.
TRIVET_EXPORT absl::StatusOr<StoredTransaction> InspectTransaction(
    const std::vector<StoppedRole>& roles, const TxnId& id,
    const RepairOptions& options = {});

// `trivet txn resolve`: decides the prepared branches of `id`. Each participant
// applies the decision after its next Open, at the latest. This cannot be
// undone, and breaks atomicity if a role that is not given has decided
// otherwise.
//   kNotFound            These roles have no record of `id`.
//   kFailedPrecondition  A given role contradicts `decision`, no branch is
//                        prepared, or a branch needs RestoreCommit.
TRIVET_EXPORT absl::Status ResolveTransaction(
    const std::vector<StoppedRole>& roles, const TxnId& id, Decision decision,
    const RepairOptions& options = {});

// `trivet txn accept`: lets roles open again that have stopped with kDataLoss.
// This cannot be undone, and repairs no data, so never call it unattended.
// Returns the accepted losses, and the commits whose branch is gone, as far as
// markers show that. Repair those by hand, because the logs now forget their
// work.
//
// Without the coordinator's log, the participant's next audit may find more.
// It then stops again, and needs a second call.
//   kNotFound            These roles show no loss.
//   kFailedPrecondition  A commit can still be saved; the message says how.
TRIVET_EXPORT absl::StatusOr<RepairReport> AcceptLoss(
    const std::vector<StoppedRole>& roles, const RepairOptions& options = {});

// Writes a commit back into a participant's log that has lost it. Without
// markers, a participant stops whenever its coordinator sends such a commit.
// The coordinator's Status() lists the ids as kUnacknowledged.
//
// If the resource still has the branch, this call commits it with `work`,
// which may be empty if Apply does not read it. Otherwise the branch counts as
// applied.
//   kFailedPrecondition  The log has an abort of `id`, or other work. Or the
//                        role needs AcceptLoss first, or has markers.
TRIVET_EXPORT absl::Status RestoreCommit(const StoppedRole& participant,
                                         const TxnId& id,
                                         const std::string& work,
                                         const RepairOptions& options = {});

// `trivet txn retire`: makes the given coordinators stop waiting for
// `participant`, which must never return with its prepared branches. A commit
// that it has not applied stays half committed. If `roles` has it without a
// resource, beside its coordinators, its log forgets its branches. Returns what
// was ended.
//   kNotFound            Nothing in these roles awaits it.
//   kFailedPrecondition  It has a prepared branch, or a loss to accept.
TRIVET_EXPORT absl::StatusOr<std::vector<std::string>> RetireParticipant(
    const std::vector<StoppedRole>& roles, const std::string& participant,
    const RepairOptions& options = {});

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_REPAIR_H_
