// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/sqlite/tables.h"

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/sqlite/connection.h"
#include "src/internal/strings.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

absl::Status MakeTable(SqliteConnection* database, std::string_view name,
                       std::string_view columns, int64_t format) {
  absl::Status made = database->Execute(
      "CREATE TABLE IF NOT EXISTS trivet_format (name BLOB PRIMARY "
      "KEY, format INTEGER NOT NULL) WITHOUT ROWID");
  if (!made.ok()) return made;
  auto row =
      database->Run("SELECT format FROM trivet_format WHERE name = ?1", {name});
  if (!row.ok()) return row.status();
  if (row->found()) {
    const int64_t found = row->Int(0);
    if (found == format) return absl::OkStatus();
    return absl::UnimplementedError(
        absl::StrCat("the database's table ", Sv(name), " has format ", found,
                     "; this trivet knows format ", format));
  }
  made = database->Execute(absl::StrCat("CREATE TABLE ", Sv(name), " (",
                                        Sv(columns), ") WITHOUT ROWID"));
  if (!made.ok()) return made;
  return database->Execute("INSERT INTO trivet_format VALUES (?1, ?2)",
                           {name, format});
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
