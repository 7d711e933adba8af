// SPDX-License-Identifier: Apache-2.0
//
// Creates and versions trivet's tables. The database may hold other tables too.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_TABLES_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_TABLES_H_

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "src/adapters/sqlite/connection.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Creates the table `name` with `columns`, unless it exists in this `format`.
// Returns kUnimplemented if it exists in another format, from a newer version
// of trivet.
absl::Status MakeTable(SqliteConnection* database, std::string_view name,
                       std::string_view columns, int64_t format);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_TABLES_H_
