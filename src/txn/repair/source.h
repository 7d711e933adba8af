// SPDX-License-Identifier: Apache-2.0
//
// TxnSource: a log or a database that a repair reads. DESIGN.md describes the
// repairs.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_REPAIR_SOURCE_H_
#define TRIVET_SRC_TXN_REPAIR_SOURCE_H_

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/txn/repair/resource_data.h"
#include "src/txn/repair/stored_log.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class Database;

namespace internal::repair {

struct BranchReport {
  // The state of a branch that the log lists as prepared, although the database
  // has neither the prepared branch nor its marker.
  static constexpr char kGone[] = "gone from its database";

  std::string state = "not read";
  bool is_prepared = false;  // The branch awaits the decision.
  std::optional<Decision> decision;
  std::optional<absl::Duration> age;
  std::optional<std::string> work;
  std::string display_name = {};  // Set if the branch's database was read.
  // The branch is prepared in the participant's database, and a repair can
  // finish it there without the participant.
  bool is_in_reach = false;
  // The branch is prepared in the participant's database.
  bool is_in_data = false;
  // The participant's log lists the branch as unfinished, although it may have
  // finished in the database.
  bool is_open_in_log = false;
  // The participant's database was read, and its last term ran with markers.
  bool has_markers = false;
  // The branch is prepared and has no marker, so an audit does not count it
  // yet. Set only if the participant alone can finish the branch.
  bool lacks_marker = false;
  // The branch has a marker, so it has committed, but the participant's log
  // still awaits the decision.
  bool is_doubted = false;
  // The coordinator's log still awaits the branch's acknowledgement.
  bool is_awaited = false;
};

// What the sources together record about one transaction.
struct TxnReport {
  // The decision that the sources record. In a DatabaseTransaction, it is
  // stored in one of the databases, the *commit point*.
  std::optional<Decision> decision;
  bool is_unfinished = false;
  // The coordinator's log has the commit as unfinished, so the coordinator will
  // resend it.
  bool is_resent = false;
  // A participant's database has a marker of the transaction.
  bool has_marker = false;
  // The display name of the commit point, if that database was read.
  std::string commit_point;
  std::map<std::string, BranchReport> branches;  // By participant or database.
};

using TxnReports = std::map<TxnId, TxnReport>;

class TRIVET_EXPORT TxnSource {
 public:
  virtual ~TxnSource() = default;

  // Adds the source's transactions to `reports`. Writes nothing to the source.
  virtual absl::Status Read(TxnReports* reports) = 0;

  // Call Read before any of the remaining methods.

  // Describes what Read had to leave out, and why. Returns "" if it read
  // everything.
  virtual std::string unread() const { return ""; }

  // Adds details about one transaction that Read does not collect, such as a
  // decision that is already marked as finished.
  virtual absl::Status ReadDecision(const TxnId&, TxnReport*) {
    return absl::OkStatus();
  }

  // Adds the commits of this source that one of `databases` has lost.
  virtual void FindLosses(const std::vector<Database*>& /*databases*/,
                          TxnReports*) {}

  // Returns the source's key in TxnReport::branches.
  virtual std::string name() const = 0;
  // Returns the name to show to the user, or "" if that is name().
  virtual std::string display_name() const { return ""; }

  // Each of these returns null unless the source is of that kind.
  virtual StoredLog* log() { return nullptr; }
  virtual Database* database() { return nullptr; }
  virtual ResourceData* data() { return nullptr; }

  // Whether a commit of `id` would be recorded here.
  virtual bool Decides(const TxnId& id) const = 0;

  // Prepares for Resolve, and fails if Resolve is not possible. Also keeps the
  // source's participant from starting meanwhile.
  virtual absl::Status Lock() { return absl::OkStatus(); }

  // Fails if the coordinator may still be working on the transaction. Otherwise
  // keeps the coordinator from starting, where the source can.
  // REQUIRES: Decides is true for the transaction.
  virtual absl::Status LockCoordinator(const TxnReport&) {
    return absl::OkStatus();
  }

  // Makes the decision final and durable, where the source can.
  // REQUIRES: Decides is true for the transaction.
  virtual absl::Status Settle(const TxnId&, Decision) {
    return absl::OkStatus();
  }

  // Ends the prepared branch. REQUIRES: Lock succeeded.
  virtual absl::Status Resolve(const TxnId& id, Decision decision) = 0;

  // Like Lock, but lets Resolve and Conclude depose a participant.
  virtual absl::Status LockOrDepose() { return Lock(); }

  // Like Resolve, but the participant does not wait for the coordinator's
  // answer afterwards. Use it if that answer may never come.
  // REQUIRES: a marker proves the commit, or the participant has markers, so
  // that an audit would notice a later answer that differs.
  virtual absl::Status Conclude(const TxnId& id, Decision decision) {
    return Resolve(id, decision);
  }

  // CanGiveUp returns whether the source has an unfinished commit of the
  // transaction. GiveUp stops waiting for that commit's remaining branches.
  virtual bool CanGiveUp(const TxnId&) const { return false; }
  virtual absl::Status GiveUp(const TxnId&) { return absl::OkStatus(); }
};

using TxnSources = std::vector<std::unique_ptr<TxnSource>>;

// The parts of a message that differ between `trivet txn` and repair.h.
struct Advice {
  const char* run_accept;   // Such as "call AcceptLoss".
  const char* resolve;      // Such as "ResolveTransaction".
  const char* show_prints;  // Such as "InspectTransaction returns".
  const char* if_no_loss;
  // Used if the coordinator's log is not among the sources.
  const char* if_nothing_audits;
  const char* accept_without_data;
  const char* retire_without_data;
};

// If the user has not named the log, `found_as` describes how it was found. An
// error in reading such a log is only reported by unread(). For a log that the
// user has named, pass "".
TRIVET_EXPORT std::unique_ptr<TxnSource> NewLogSource(
    std::unique_ptr<StoredLog> log, std::string found_as);

TRIVET_EXPORT std::unique_ptr<TxnSource> NewResourceSource(
    std::shared_ptr<ResourceData> data);

inline const char* NameOf(std::optional<Decision> decision) {
  if (!decision.has_value()) return "unknown";
  return decision == Decision::kCommit ? "commit" : "abort";
}

}  // namespace internal::repair
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REPAIR_SOURCE_H_
