// SPDX-License-Identifier: Apache-2.0
//
// Everything that transactions have stored in one PostgreSQL database, for
// `trivet txn`.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_INVENTORY_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_INVENTORY_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct PostgresInventory {
  struct Log {
    std::string schema;
    std::string name;  // Empty: this user may not list the schema's logs.
  };

  // The first has PostgresOptions.schema. The others have the remaining schemas
  // with a decision table. All share one connection.
  std::vector<std::unique_ptr<Database>> databases;
  std::vector<Log> logs;
  // The server's other databases in which trivet has prepared branches.
  std::vector<std::string> neighbors;
};

// Writes nothing.
TRIVET_EXPORT absl::StatusOr<PostgresInventory> TakePostgresInventory(
    const PostgresOptions& options);

class PostgresOwnConnection;

// A PostgresDatabase for `schema`.
std::unique_ptr<Database> NewPostgresDatabase(
    std::shared_ptr<PostgresOwnConnection> own, const std::string& schema);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_INVENTORY_H_
