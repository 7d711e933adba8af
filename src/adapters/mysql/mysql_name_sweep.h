// SPDX-License-Identifier: Apache-2.0
//
// One step of a NameSweep on trivet_lease.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_NAME_SWEEP_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_NAME_SWEEP_H_

#include <string>

#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_query.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Deletes the old rows among those that follow the name `after`. Sets `last` to
// the argument for NameSweep::OnStep, and returns the last reply.
MysqlReply SweepMysqlNames(MysqlConnection& mysql, const std::string& after,
                           std::string* last);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_NAME_SWEEP_H_
