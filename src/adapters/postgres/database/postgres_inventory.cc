// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/database/postgres_inventory.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "src/adapters/postgres/database/postgres_own_connection.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/parts/databases/inventory.h"
#include "trivet/adapters/postgres/postgres_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr char kNeighbors[] = R"sql(
SELECT DISTINCT database FROM pg_prepared_xacts
WHERE gid ~ '^trivet[:/]' AND database <> current_database())sql";

absl::Status AddLogs(PostgresOwnConnection* own, Inventory* inventory) {
  const auto schemas = own->SchemasWith("trivet_log");
  if (!schemas.ok()) return schemas.status();
  for (const std::string& schema : *schemas) {
    const QueryReply reply = own->Read("SELECT encode(name, 'base64') FROM \"" +
                                       schema + "\".trivet_log");
    if (absl::IsPermissionDenied(reply.status)) {
      inventory->logs.push_back({schema, ""});
    } else if (!reply.status.ok()) {
      return reply.status;
    }
    for (const std::string& encoded : reply.Column()) {
      inventory->logs.push_back({schema, ""});
      absl::Base64Unescape(encoded, &inventory->logs.back().name);
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Inventory> TakePostgresInventory(
    const PostgresOptions& options) {
  auto target = PostgresTargetOf(options);
  if (!target.ok()) return target.status();
  const auto own = std::make_shared<PostgresOwnConnection>(*std::move(target));
  const auto schemas = own->SchemasWith("trivet_decision");
  if (!schemas.ok()) return schemas.status();
  Inventory inventory;
  inventory.databases.push_back(NewPostgresDatabase(own, options.schema));
  for (const std::string& schema : *schemas) {
    if (schema != options.schema)
      inventory.databases.push_back(NewPostgresDatabase(own, schema));
  }
  if (absl::Status s = AddLogs(own.get(), &inventory); !s.ok()) return s;
  const QueryReply neighbors = own->Read(kNeighbors);
  if (!neighbors.status.ok()) return neighbors.status;
  inventory.neighbors = neighbors.Column();
  return inventory;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
