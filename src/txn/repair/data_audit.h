// SPDX-License-Identifier: Apache-2.0
//
// DataAudit: audits one participant's data directly against the logs, without
// running the roles. A single `trivet txn accept` can thus cover all the losses
// that the restarted roles would otherwise find one after the other.

#ifndef TRIVET_SRC_TXN_REPAIR_DATA_AUDIT_H_
#define TRIVET_SRC_TXN_REPAIR_DATA_AUDIT_H_

#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "src/txn/audit/tally.h"
#include "src/txn/repair/resource_data.h"
#include "src/txn/repair/source.h"
#include "src/txn/repair/stored_log.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal::repair {

class DataAudit {
 public:
  // Does not own its arguments. `log` is the participant's, or null.
  DataAudit(const TxnSources* sources, ResourceData* data, StoredLog* log)
      : sources_(sources), data_(data), log_(log) {}

  // Returns the coordinators that have a tally in the data. `is_replaced` means
  // that the data does not match its log, and so may be new or a backup. The
  // coordinators that the logs name are then added.
  absl::StatusOr<std::set<std::string>> Coordinators(bool is_replaced) const;

  // Describes how the data differs from the logs, or else the finding that is
  // stored in the data. If that description equals `accepted`, also corrects
  // the data's markers and count.
  absl::StatusOr<Review> Run(const std::string& coordinator,
                             const std::string& accepted) const;

 private:
  // Reads the coordinator's log again, if it is among the sources.
  absl::StatusOr<LoggedAccount> ReadAccount(
      const std::string& coordinator) const;

  const TxnSources* sources_;
  ResourceData* data_;
  StoredLog* log_;
};

// Returns the source that is the log of `coordinator`, or null if there is
// none.
TRIVET_EXPORT TxnSource* LogOf(const TxnSources& sources,
                               const std::string& coordinator);

}  // namespace internal::repair
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REPAIR_DATA_AUDIT_H_
