// SPDX-License-Identifier: Apache-2.0
//
// ReceiptAudit: finds transactions that have committed everywhere, but whose
// changes one database has since lost, as in a failover to a lagging replica.
//
// A *pass* of the audit checks the receipts in all commit rows that have not
// been deleted yet. A new pass starts whenever this object sees a database's
// server for the first time, or sees that the server has restarted.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_DATABASES_RECEIPT_AUDIT_H_
#define TRIVET_SRC_PARTS_DATABASES_RECEIPT_AUDIT_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/parts/databases/recovery_clock.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT ReceiptAudit {
 public:
  struct Loss {
    Database* commit_point;
    TxnId id;
    std::string database;
    absl::Status error;
  };

  // Continues the audit for about a second per table. `reached` are the
  // databases that answer, and `tables` are the databases whose decision tables
  // can be read. Appends the lost branches to `losses`, and returns the first
  // error.
  absl::Status Continue(const std::vector<Database*>& reached,
                        const std::vector<Database*>& tables,
                        const RecoveryClock& now, std::vector<Loss>* losses);

  // Makes the audit check all rows again, once the current pass is complete.
  void Repeat() { repeats_ = true; }

  // Whether the caller must postpone the deletion of expired commit rows,
  // because rows that the audit has not checked could still reveal a lost
  // branch.
  //
  // As an exception, the result is false if the first call of Continue has
  // merely run out of time. A short-lived process makes only that one call, and
  // would otherwise never delete the rows of a large table.
  bool NeedsRows() const { return needs_rows_ || repeats_; }

 private:
  struct Cursor {
    std::optional<TxnId> last;
    bool is_at_end = false;
  };

  absl::Status ReadRuns(const std::vector<Database*>& reached);
  absl::Status CheckPage(Database* table, const std::vector<Database*>& reached,
                         std::vector<Loss>* losses);

  // For each database whose receipts can be checked, the latest result of
  // Database::ReadServerRun. A different result means that the server was
  // restarted or replaced.
  std::map<const Database*, std::string> runs_;
  std::map<const Database*, Cursor> cursors_;
  bool repeats_ = false;
  bool is_complete_ = false;
  bool has_looked_ = false;
  bool needs_rows_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_RECEIPT_AUDIT_H_
