// SPDX-License-Identifier: Apache-2.0
//
// The names of a PostgresResource's branches, and its marker tables. The
// resource and `trivet txn` share them.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_MARKERS_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_MARKERS_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "src/parts/databases/resource/sql_markers.h"
#include "src/txn/audit/markers.h"
#include "src/txn/repair/resource_data.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/config.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The name of a prepared branch: trivet/SCHEMA/LENGTH:PARTICIPANT/ID. Without
// the length, the prefix of the participant "a" would also match the branches
// of "a/b".
struct BranchName {
  static std::string Prefix(const std::string& schema,
                            const std::string& participant);
  // Returns nullopt for a name that is not trivet's.
  static std::optional<BranchName> Parse(const std::string& gid);

  std::string schema;
  std::string participant;
  TxnId id;
};

SqlDialect PostgresDialect(const std::string& schema,
                           const std::string& participant);

// Returns every participant that has a row or a branch in the database, in any
// schema.
TRIVET_EXPORT absl::StatusOr<ResourceDataList> OpenPostgresResourceData(
    const PostgresOptions& options);

struct PostgresTarget;  // This is only declared, since its header needs libpq.

// Implements Markers::OpenForRepair.
absl::StatusOr<RepairAccess> OpenPostgresForRepair(
    const PostgresTarget& target, const std::string& participant);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_MARKERS_H_
