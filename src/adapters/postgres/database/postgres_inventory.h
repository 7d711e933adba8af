// SPDX-License-Identifier: Apache-2.0
//
// Everything that transactions have stored in one PostgreSQL database, for
// `trivet txn`.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_INVENTORY_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_INVENTORY_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "src/parts/databases/inventory.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Writes nothing to the server. The inventory has one Database for each schema,
// and they share one connection.
TRIVET_EXPORT absl::StatusOr<Inventory> TakePostgresInventory(
    const PostgresOptions& options);

class PostgresOwnConnection;

// Returns a PostgresDatabase for `schema` that uses the connection `own`.
std::unique_ptr<Database> NewPostgresDatabase(
    std::shared_ptr<PostgresOwnConnection> own, const std::string& schema);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_INVENTORY_H_
