// SPDX-License-Identifier: Apache-2.0
//
// The two persistent nodes that store one record of a cron job. They are a
// stored format.
//
//   /trivet/report#once.3600s.0              data: "trivet record OWNER"
//   /trivet/report#once.3600s.0/ID.lease     no data
//
// The first node has the path that a lock of the record's name would have. Its
// child is named after the lease id, so that a transaction can require that id.
// A node's version could not serve, because it restarts at 0 with each record.
//
// Neither node has the data of a container, and the child's name does not end
// in a sequence number. So neither is swept, or taken for a queue entry.
//
// Thread safety: the functions are pure.

#ifndef TRIVET_SRC_ADAPTERS_ZOOKEEPER_RECORD_FORMAT_H_
#define TRIVET_SRC_ADAPTERS_ZOOKEEPER_RECORD_FORMAT_H_

#include <string>

#include "absl/strings/str_cat.h"
#include "src/adapters/zookeeper/zookeeper_names.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr char kRecordDataPrefix[] = "trivet record ";
inline constexpr char kRecordLeaseSuffix[] = ".lease";

// Returns the path of the child of the node `record`.
inline std::string RecordLeasePath(const std::string& record,
                                   const std::string& lease_id) {
  return absl::StrCat(record, "/", LockNode(lease_id), kRecordLeaseSuffix);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ZOOKEEPER_RECORD_FORMAT_H_
