// SPDX-License-Identifier: Apache-2.0
// What a PrimaryWatch needs to know about MySQL.
//
// MySQL keeps no record of failovers that an ordinary user can read. So the
// table trivet_primary names the server that trivet last wrote to, and is
// replicated with the data. The first client that finds another server as the
// primary raises the generation in that table. Without privileges on the table,
// generations are unknown, and the store reports a warning.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_PRIMARY_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_PRIMARY_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/adapters/mysql/mysql_target.h"
#include "src/io/credentials.h"
#include "src/io/endpoint.h"
#include "src/io/primary_watch.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// An SQL condition for whether the server accepts writes. MariaDB shows a
// disabled setting as "OFF", and MySQL as "0".
inline constexpr char kMysqlIsWritable[] =
    "(CONCAT(@@read_only) IN ('0', 'OFF') AND CONCAT(@@innodb_read_only) IN "
    "('0', 'OFF') AND @@innodb_force_recovery = 0)";

// An SQL expression whose value differs between any two running servers. That
// includes clones, because a UUID ends with the machine's network address.
inline constexpr char kMysqlInstance[] =
    "HEX(CONVERT(CONCAT_WS(' ', @@hostname, @@port, @@datadir, @@server_id, "
    "RIGHT(UUID(), 12)) USING utf8mb4))";

absl::StatusOr<ServerView> ViewMysqlServer(MysqlQuery& query,
                                           const Endpoint& endpoint);

// Returns one probe for each endpoint. `target` must outlive the probes.
PrimaryWatch::Probes MysqlProbes(const MysqlTarget& target,
                                 const CredentialSource& credentials);

// Asks the target's PrimaryWatch whether a new connection to a writable server
// may be used. Begins a new generation if the primary has changed.
absl::Status AdmitMysqlPrimary(const MysqlTarget& target,
                               const std::string& password, MysqlQuery& query,
                               ServerView* view);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_PRIMARY_H_
