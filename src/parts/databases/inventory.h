// SPDX-License-Identifier: Apache-2.0
//
// Inventory: lists where trivet has stored the state of transactions in one
// database. That state is in decision tables, and in the logs of coordinators
// and participants. The command `trivet txn` uses the list to find
// transactions.

#ifndef TRIVET_SRC_PARTS_DATABASES_INVENTORY_H_
#define TRIVET_SRC_PARTS_DATABASES_INVENTORY_H_

#include <memory>
#include <string>
#include <vector>

#include "trivet/config.h"
#include "trivet/parts/databases/database.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct Inventory {
  // The log of a coordinator or a participant.
  struct Log {
    std::string schema;
    // The log's name. Empty if the database user may not list the schema's
    // logs.
    std::string name;
  };

  // Objects that access this database, each through one schema. The first
  // object uses the schema that the caller asked for. There is one more object
  // for each other schema that has a decision table.
  std::vector<std::unique_ptr<Database>> databases;
  std::vector<Log> logs;
  // The server's other databases in which trivet has prepared transactions.
  std::vector<std::string> neighbors;
  // Whether the server is a replica. If so, its primary may have newer data.
  bool is_replica = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_INVENTORY_H_
