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
  // The log has it as prepared, but the database has neither it nor its marker.
  static constexpr char kGone[] = "gone from its database";

  std::string state = "not read";
  bool is_prepared = false;  // It awaits the decision.
  std::optional<Decision> decision;
  std::optional<absl::Duration> age;
  std::optional<std::string> work;
  std::string display_name = {};  // Of a database that was read.
  // The participant's database has it, and can finish it without the
  // participant.
  bool is_in_reach = false;
  bool is_in_data = false;  // The participant's database has it.
  // Its participant's log has not finished it. The data may know better.
  bool is_open_in_log = false;
  // Its database was read, and its last term had markers.
  bool has_markers = false;
  // Only its participant can finish it, and an audit does not count it yet.
  bool lacks_marker = false;
  // It has a marker, but its participant's log still awaits the decision.
  bool is_doubted = false;
  bool is_awaited = false;  // Its coordinator's log awaits an acknowledgement.
};

// What the sources together record about one transaction.
struct TxnReport {
  std::optional<Decision> decision;  // The coordinator's or the commit point's.
  bool is_unfinished = false;
  bool is_resent = false;    // Its coordinator's log has the unfinished commit.
  bool has_marker = false;   // In a participant's database.
  std::string commit_point;  // Its display name, if it was read.
  std::map<std::string, BranchReport> branches;  // By participant or database.
};

using TxnReports = std::map<TxnId, TxnReport>;

class TRIVET_EXPORT TxnSource {
 public:
  virtual ~TxnSource() = default;

  // Adds its transactions. Writes nothing.
  virtual absl::Status Read(TxnReports* reports) = 0;

  // The remaining methods need Read first.

  // What Read had to leave out, and why. Empty: nothing.
  virtual std::string unread() const { return ""; }

  // Adds what Read leaves out, such as a decision that is marked as finished.
  virtual absl::Status ReadDecision(const TxnId&, TxnReport*) {
    return absl::OkStatus();
  }

  // Adds the commits of this source that one of `databases` has lost.
  virtual void FindLosses(const std::vector<Database*>& /*databases*/,
                          TxnReports*) {}

  // Its key in TxnReport::branches.
  virtual std::string name() const = 0;
  virtual std::string display_name() const { return ""; }  // If it differs.

  // Null unless the source is of that kind.
  virtual StoredLog* log() { return nullptr; }
  virtual Database* database() { return nullptr; }
  virtual ResourceData* data() { return nullptr; }

  // Whether a commit of `id` would be recorded here.
  virtual bool Decides(const TxnId& id) const = 0;

  // Fails unless Resolve is possible, and keeps a participant from starting.
  virtual absl::Status Lock() { return absl::OkStatus(); }

  // Fails if the coordinator may still be at work on `report`, and keeps it
  // from starting. REQUIRES: Decides.
  virtual absl::Status LockCoordinator(const TxnReport&) {
    return absl::OkStatus();
  }

  // Makes `decision` final and durable, where the source can. REQUIRES:
  // Decides.
  virtual absl::Status Settle(const TxnId&, Decision) {
    return absl::OkStatus();
  }

  // Ends the prepared branch. REQUIRES: Lock succeeded.
  virtual absl::Status Resolve(const TxnId& id, Decision decision) = 0;

  // Like Lock, but lets Resolve and Conclude depose a participant.
  virtual absl::Status LockOrDepose() { return Lock(); }

  // Replaces Resolve if no coordinator will ever answer for `id`. REQUIRES: a
  // marker proves the commit, or the participant has markers, which notice a
  // later answer that differs.
  virtual absl::Status Conclude(const TxnId& id, Decision decision) {
    return Resolve(id, decision);
  }

  // Whether it has an unfinished commit of `id`, and how to stop waiting for
  // the remaining branches of that.
  virtual bool CanGiveUp(const TxnId&) const { return false; }
  virtual absl::Status GiveUp(const TxnId&) { return absl::OkStatus(); }
};

using TxnSources = std::vector<std::unique_ptr<TxnSource>>;

// The parts of a message that differ between `trivet txn` and repair.h.
struct Advice {
  const char* run_accept;   // A verb, and the name of that repair.
  const char* resolve;      // Only the name.
  const char* show_prints;  // The name, and a verb.
  const char* if_no_loss;
  const char* if_nothing_audits;  // The coordinator's log is not a source.
  const char* accept_without_data;
  const char* retire_without_data;
};

// `found_as` describes a log that the user has not named, and is otherwise
// empty. If such a log is unreadable, it is only reported as unread.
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
