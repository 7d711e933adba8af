// SPDX-License-Identifier: Apache-2.0
//
// Inventory: everything that transactions have stored in one database, for
// `trivet txn`.

#ifndef TRIVET_SRC_DATABASES_INVENTORY_H_
#define TRIVET_SRC_DATABASES_INVENTORY_H_

#include <memory>
#include <string>
#include <vector>

#include "trivet/adapters/databases/database.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct Inventory {
  struct Log {
    std::string schema;
    // Empty if the database user may not list the schema's logs.
    std::string name;
  };

  // The first element uses the schema that the caller asked for. There is one
  // more element for each other schema that has a decision table.
  std::vector<std::unique_ptr<Database>> databases;
  std::vector<Log> logs;
  // The server's other databases in which trivet has prepared branches.
  std::vector<std::string> neighbors;
  bool is_replica = false;  // If true, the primary may have newer data.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_DATABASES_INVENTORY_H_
