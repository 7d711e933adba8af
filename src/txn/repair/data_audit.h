// SPDX-License-Identifier: Apache-2.0
//
// DataAudit: the audit of one participant's data, made from the logs. It lets
// one `accept` cover what the restarted roles would find one after the other.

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

  // Those that the data knows. If `is_replaced`, the data may be new or old, so
  // those of the logs are added.
  absl::StatusOr<std::set<std::string>> Coordinators(bool is_replaced) const;

  // Describes how the data differs from the logs, or else its stored finding.
  // If that is `accepted`, also corrects the data's markers and count.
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

// Returns null if no source is that log.
TRIVET_EXPORT TxnSource* LogOf(const TxnSources& sources,
                               const std::string& coordinator);

}  // namespace internal::repair
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REPAIR_DATA_AUDIT_H_
