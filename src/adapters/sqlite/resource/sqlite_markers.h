// SPDX-License-Identifier: Apache-2.0
//
// The marker tables of a SqliteResource, for the resource and for `trivet txn`.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_RESOURCE_SQLITE_MARKERS_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_RESOURCE_SQLITE_MARKERS_H_

#include <string>

#include "absl/status/statusor.h"
#include "src/parts/databases/resource/sql_markers.h"
#include "src/txn/audit/markers.h"
#include "src/txn/repair/resource_data.h"
#include "trivet/config.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

const SqlDialect& SqliteDialect();

// Returns the participant of the SqliteResource that uses the file, if there is
// one. Creates and changes nothing.
TRIVET_EXPORT absl::StatusOr<ResourceDataList> OpenSqliteResourceData(
    const std::string& path);

// Implements Markers::OpenForRepair.
absl::StatusOr<RepairAccess> OpenSqliteForRepair(
    const std::string& path, const std::string& participant);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_RESOURCE_SQLITE_MARKERS_H_
