// SPDX-License-Identifier: Apache-2.0
//
// ReceiptAudit: finds finished commits that a database has lost, as in a
// fail-over to a replica that lags. Whenever it sees a server for the first
// time, it checks the receipts of all commits that still have their rows.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_DATABASES_RECEIPT_AUDIT_H_
#define TRIVET_SRC_DATABASES_RECEIPT_AUDIT_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/databases/recovery_clock.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/config.h"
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

  // Goes on for about a second. `reached` are the databases that answer, and
  // `tables` those whose decisions can be read. Returns the first error.
  absl::Status Continue(const std::vector<Database*>& reached,
                        const std::vector<Database*>& tables,
                        const RecoveryClock& now, std::vector<Loss>* losses);

  // Checks all rows once more, after it has reached the end.
  void Repeat() { repeats_ = true; }

  // Whether rows that it has yet to check could show a loss. That is not
  // assumed of a first look at a large table, or short jobs would never expire
  // its rows.
  bool NeedsRows() const { return needs_rows_ || repeats_; }

 private:
  struct Cursor {
    std::optional<TxnId> last;
    bool is_at_end = false;
  };

  absl::Status ReadRuns(const std::vector<Database*>& reached);
  absl::Status CheckPage(Database* table, const std::vector<Database*>& reached,
                         std::vector<Loss>* losses);

  std::map<const Database*, std::string> runs_;  // Those that can be checked.
  std::map<const Database*, Cursor> cursors_;
  bool repeats_ = false;
  bool is_complete_ = false;
  bool has_looked_ = false;
  bool needs_rows_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_DATABASES_RECEIPT_AUDIT_H_
