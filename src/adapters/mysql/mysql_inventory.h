// SPDX-License-Identifier: Apache-2.0
//
// What transactions have stored in one MySQL database, for `trivet txn`.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_INVENTORY_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_INVENTORY_H_

#include "absl/status/statusor.h"
#include "src/parts/databases/inventory.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Writes nothing to the database. Returns kNotFound if no MysqlDatabase has
// used this database.
TRIVET_EXPORT absl::StatusOr<Inventory> TakeMysqlInventory(
    const MysqlOptions& options);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_INVENTORY_H_
