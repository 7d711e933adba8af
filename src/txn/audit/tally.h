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

// What the data records about one coordinator, beside the markers.
struct Tally {
  TxnNumber horizon;  // Markers below it may be missing.
  // Of the commits below the horizon. Missing after a waiver.
  std::optional<int64_t> count = 0;
  // Of the coordinator's count. 0.0 if it has sent no statement.
  TxnNumber origin;
  std::string finding;  // The request whose audit failed; see EncodeAudit.
};

// The rows of one participant and coordinator, within one transaction. Each
// read sees the commits before it. After a failure, no method does anything.
class MarkerTables {
 public:
  virtual absl::Status status() const = 0;

  virtual std::optional<Tally> ReadTally() = 0;
  virtual void WriteTally(const Tally& tally) = 0;

  virtual std::vector<TxnNumber> ListBranches() = 0;  // The prepared ones.

  // Counts from `first` up to but without `end`, in a single read.
  virtual int64_t CountMarkers(TxnNumber first, TxnNumber end,
                               const std::vector<TxnNumber>& except) = 0;
  virtual bool HasMarker(TxnNumber number) = 0;
  virtual std::optional<TxnNumber> LastMarker() = 0;
  virtual void AddMarker(TxnNumber number) = 0;
  // For a branch whose loss was accepted. It counts like any other marker.
  virtual void AddMarkerOfLoss(TxnNumber number) { AddMarker(number); }

 protected:
  ~MarkerTables() = default;
};

inline TxnNumber After(TxnNumber number) {
  return {number.epoch, number.sequence + 1};
}

// Resource::Audit.
TRIVET_EXPORT absl::StatusOr<AuditResult> RunAudit(
    const std::string& coordinator, const AuditRequest& request,
    MarkerTables* tables);

// Stops auditing the branches below `end`, and adopts the next count.
TRIVET_EXPORT void Waive(TxnNumber end, MarkerTables* tables);

// Whether the branch has a marker, or is below the horizon.
TRIVET_EXPORT bool MayHaveCommitted(TxnNumber number, MarkerTables* tables);

// For Resource::Apply, if a commit finds no prepared branch.
TRIVET_EXPORT absl::Status CheckCommitted(TxnNumber number,
                                          MarkerTables* tables);

// Repeats the audit of the stored finding, and describes what still differs.
// If that is `accepted`, also corrects the markers and the count.
TRIVET_EXPORT absl::StatusOr<std::string> ReviewFinding(
    const std::string& coordinator, const std::string& accepted,
    MarkerTables* tables);

// kDataLoss if the stored finding is one that only other data could cure.
TRIVET_EXPORT absl::Status CheckNoStoredLoss(const std::string& coordinator,
                                             MarkerTables* tables,
                                             const char* own_remedy);

// The kDataLoss with which a participant stops after an audit has found a loss.
// DescribeLoss explains `own_remedy`.
TRIVET_EXPORT absl::Status ErrorOfFinding(const std::string& finding,
                                          const char* own_remedy);

// What the logs of a coordinator and a participant record of their commits.
struct LoggedAccount {
  std::optional<TxnNumber> origin;  // Missing if there is no count.
  uint64_t commits = 0;
  std::vector<TxnNumber> unended;        // Those commits that are sent again.
  std::optional<TxnNumber> last_commit;  // See AuditRequest.
};

struct Review {
  std::string text;  // Empty if nothing differs.
  bool log_lacks_commits = false;
};

// Like ReviewFinding, but it also finds what the next audit would find.
// REQUIRES: the participant has got no other commit since `account` was read.
TRIVET_EXPORT absl::StatusOr<Review> ReviewAgainstLogs(
    const std::string& coordinator, const LoggedAccount& account,
    const std::string& accepted, MarkerTables* tables);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_AUDIT_TALLY_H_
