// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/mysql_server_record.h"

#include <map>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/substitute.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/mysql_query.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// When semi-synchronous replication times out, the primary goes on alone, and
// the replica cannot tell. So it counts only with at least this timeout.
constexpr absl::Duration kSemiSyncTimeoutMin = absl::Hours(1);

// $0 is the time. Another server's record is good enough if it says "sync",
// because an update would begin no grace period. So the nodes of a cluster
// behind one proxy do not hold each other up.
constexpr char kReadGrace[] = R"sql(
SELECT MAX(-expires) INTO $1 FROM trivet_lease WHERE name = ''
  AND (lease_id = CONCAT(@@server_id) OR owner = 'sync') AND -expires <= $0)sql";

// $1 is the new value of `owner`. Unlike a write, this waits for no locked row.
constexpr char kIsRecordCurrent[] = R"sql(
SELECT 1 FROM trivet_lease WHERE name = ''
  AND lease_id = CONCAT(@@server_id) AND owner = '$1' AND -expires <= $0)sql";

// A grace period that seems to begin in the future is moved to the present, so
// that a clock that is behind cannot prolong it. The assignments run from left
// to right.
constexpr char kWriteRecord[] = R"sql(
INSERT INTO trivet_lease VALUES ('', 0, CONCAT(@@server_id), '$1', 0)
ON DUPLICATE KEY UPDATE
  expires = -IF(lease_id IN ('', CONCAT(@@server_id)) OR owner = 'sync',
                LEAST(-expires, $0), $0),
  lease_id = CONCAT(@@server_id), owner = '$1')sql";

// SHOW needs no privilege, and leaves out the variables of missing plugins.
constexpr char kShowReplication[] =
    "SHOW GLOBAL VARIABLES WHERE variable_name LIKE 'rpl_semi_sync%' OR "
    "variable_name IN ('wsrep_on', 'group_replication_group_name')";
constexpr char kShowSemiSyncState[] =
    "SHOW GLOBAL STATUS WHERE variable_name IN "
    "('Rpl_semi_sync_master_status', 'Rpl_semi_sync_source_status')";

using ShownVariables = std::map<std::string, std::string>;

// MariaDB and MySQL's older plugin say "master" and "slave".
ShownVariables VariablesIn(const MysqlReply& reply) {
  ShownVariables variables;
  for (const std::vector<std::string>& row : reply.rows) {
    if (row.size() != 2) continue;
    variables[absl::StrReplaceAll(
        row[0], {{"master", "source"}, {"slave", "replica"}})] = row[1];
  }
  return variables;
}

// Galera and Group Replication confirm a commit only when the group has it.
bool IsInGroup(ShownVariables& variables) {
  return variables["wsrep_on"] == "ON" ||
         !variables["group_replication_group_name"].empty();
}

bool InsistsOnReplica(ShownVariables& variables) {
  double timeout = 0;  // MariaDB allows 2^64 - 1 ms.
  return variables["rpl_semi_sync_source_enabled"] == "ON" &&
         variables["rpl_semi_sync_source_wait_no_replica"] == "ON" &&
         absl::SimpleAtod(variables["rpl_semi_sync_source_timeout"],
                          &timeout) &&
         absl::Milliseconds(timeout) >= kSemiSyncTimeoutMin;
}

}  // namespace

std::string MysqlReadGraceSql() {
  return absl::Substitute(kReadGrace, kMysqlNow, kMysqlGraceBegin);
}

// A server that refuses SHOW counts as asynchronous, which is the safe choice.
MysqlReply RecordMysqlServer(
    absl::FunctionRef<MysqlReply(const std::string&)> run) {
  MysqlReply shown = run(kShowReplication);
  ShownVariables variables = VariablesIn(shown);
  bool is_synchronous = IsInGroup(variables);
  if (!is_synchronous && InsistsOnReplica(variables)) {
    shown = run(kShowSemiSyncState);
    is_synchronous = VariablesIn(shown)["Rpl_semi_sync_source_status"] == "ON";
  }
  if (shown.is_lost) return shown;
  const char* const owner = is_synchronous ? "sync" : "";
  MysqlReply current =
      run(absl::Substitute(kIsRecordCurrent, kMysqlNow, owner));
  if (!current.status.ok() || !current.rows.empty()) return current;
  return run(absl::Substitute(kWriteRecord, kMysqlNow, owner));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
