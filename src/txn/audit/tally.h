// SPDX-License-Identifier: Apache-2.0
//
// The rules of an audit, for any resource that stores markers. DESIGN.md
// explains them, under "Markers and audits".
//
// Thread safety: the functions have no shared state.

#ifndef TRIVET_SRC_TXN_AUDIT_TALLY_H_
#define TRIVET_SRC_TXN_AUDIT_TALLY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// What a resource stores about one coordinator, in addition to the markers.
struct Tally {
  TxnNumber horizon;  // The markers below this number may have been deleted.
  // The number of commits below the horizon. After a waiver it is nullopt,
  // until the next audit adopts the coordinator's count.
  std::optional<int64_t> count = 0;
  // The transaction number at which the coordinator began to count. It is 0.0
  // if the coordinator has sent no statement.
  TxnNumber origin;
  // The request of the audit that has found a loss, from EncodeAudit. Empty if
  // there is no such loss.
  std::string finding;
};

// Access to the markers and the tally of one participant and one coordinator,
// within one database transaction. Each read sees everything that was committed
// before that read. After a failure, which status() returns, all methods do
// nothing.
class MarkerTables {
 public:
  virtual absl::Status status() const = 0;

  virtual std::optional<Tally> ReadTally() = 0;
  virtual void WriteTally(const Tally& tally) = 0;

  // Returns the numbers of the prepared branches.
  virtual std::vector<TxnNumber> ListBranches() = 0;

  // Counts the markers in [first, end) that are not in `except`. It must do so
  // in a single read.
  virtual int64_t CountMarkers(TxnNumber first, TxnNumber end,
                               const std::vector<TxnNumber>& except) = 0;
  virtual bool HasMarker(TxnNumber number) = 0;
  virtual std::optional<TxnNumber> LastMarker() = 0;
  virtual void AddMarker(TxnNumber number) = 0;
  // Adds the marker of a lost commit, after an operator has accepted the loss.
  // Audits count it like any other marker.
  virtual void AddMarkerOfLoss(TxnNumber number) { AddMarker(number); }

 protected:
  ~MarkerTables() = default;
};

inline TxnNumber After(TxnNumber number) {
  return {number.epoch, number.sequence + 1};
}

// Implements Markers::Audit on top of `tables`.
TRIVET_EXPORT absl::StatusOr<AuditResult> RunAudit(
    const std::string& coordinator, const AuditRequest& request,
    MarkerTables* tables);

// Exempts the branches below `end` from audits. The next audit then adopts the
// coordinator's count without checking it.
TRIVET_EXPORT void Waive(TxnNumber end, MarkerTables* tables);

// Whether the branch has a marker, or is below the horizon.
TRIVET_EXPORT bool MayHaveCommitted(TxnNumber number, MarkerTables* tables);

// Resource::Apply calls this if a commit finds no prepared branch. Returns
// kDataLoss unless the branch may have committed earlier.
TRIVET_EXPORT absl::Status CheckCommitted(TxnNumber number,
                                          MarkerTables* tables);

// Repeats the audit that led to the stored finding, and describes what still
// differs. If that description equals `accepted`, also corrects the markers and
// the count.
TRIVET_EXPORT absl::StatusOr<std::string> ReviewFinding(
    const std::string& coordinator, const std::string& accepted,
    MarkerTables* tables);

// Returns kDataLoss if the stored finding shows that the resource's data still
// lacks commits. A finding that blames only the coordinator's log is no error
// here, because the current log may have been put back since.
TRIVET_EXPORT absl::Status CheckNoStoredLoss(const std::string& coordinator,
                                             MarkerTables* tables,
                                             const char* own_remedy);

// The kDataLoss with which a participant stops after an audit has found a loss.
// DescribeLoss explains `own_remedy`.
TRIVET_EXPORT absl::Status ErrorOfFinding(const std::string& finding,
                                          const char* own_remedy);

// What the logs of a coordinator and a participant record of their commits.
struct LoggedAccount {
  std::optional<TxnNumber> origin;  // Nullopt if the log has no counts.
  uint64_t commits = 0;
  // The commits that have no Ended record, and that the coordinator will
  // resend.
  std::vector<TxnNumber> unended;
  std::optional<TxnNumber> last_commit;  // See AuditRequest.
};

struct Review {
  std::string text;  // Empty if nothing differs.
  bool log_lacks_commits = false;
};

// Like ReviewFinding, but also compares the data with `account`, and so finds
// what the participant's next audit would find.
// REQUIRES: the participant has received no commit since `account` was read.
TRIVET_EXPORT absl::StatusOr<Review> ReviewAgainstLogs(
    const std::string& coordinator, const LoggedAccount& account,
    const std::string& accepted, MarkerTables* tables);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_AUDIT_TALLY_H_
