// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/mysql_lease_sql.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/adapters/mysql/mysql_server_record.h"
#include "src/adapters/mysql/mysql_tables.h"
#include "src/lock/backend_checks.h"
#include "src/lock/jobs/job_names.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// $0 is the time, $1 the lock, $2 the lease id, $3 the owner and $4 the ttl.
//
// A token is the time, or the last token + 1 if that is larger. A plain counter
// would repeat tokens on a server that has lost its last grants.
//
// `expires` never decreases. It always changes, so that each grant is a real
// write, which waits for the disk. The assignments run from left to right, and
// see the earlier ones.
constexpr char kAcquireLease[] = R"sql(
UPDATE trivet_lease SET
  token = LAST_INSERT_ID(
    IF(lease_id = $2 AND expires > $0, token, GREATEST(token + 1, $0))),
  expires = GREATEST(expires + 1, $0 + $4), lease_id = $2, owner = $3
WHERE name = $1 AND )sql";

// One of these two conditions completes kAcquireLease.
constexpr char kIfFree[] = "(lease_id = $2 OR expires <= $0)";

// $1 is the lease id, $2 the time at which the grace period began, and $3 its
// length. The last case is never true, and only reports kMysqlHeldByOther. Its
// argument depends on the row, so that the server cannot evaluate it early.
static_assert(kMysqlHeldByOther == 1, "see SIGN");
constexpr char kIfFreeAfterGrace[] = R"sql(CASE
  WHEN expires <= $0 THEN $2 + $3 <= $0
  WHEN lease_id = $1 THEN TRUE
  WHEN $2 IS NOT NULL THEN LAST_INSERT_ID(SIGN(expires)) > 1 END)sql";

constexpr char kRenewLease[] = R"sql(
UPDATE trivet_lease
SET token = LAST_INSERT_ID(token), expires = GREATEST(expires + 1, $0 + $4)
WHERE name = $1 AND lease_id = $2 AND expires > $0)sql";

// A release keeps the row, because the next token must exceed the row's token.
constexpr char kReleaseLease[] = R"sql(
UPDATE trivet_lease SET lease_id = '', owner = '', expires = 0
WHERE name = $1 AND lease_id = $2)sql";

constexpr char kSelectLease[] =
    "SELECT owner, token, lease_id, expires - $0, name "
    "FROM trivet_lease WHERE expires > $0 AND ";
enum LeaseColumn : size_t {
  kOwnerColumn,    // In the head row, whose name is empty, this is the note.
  kTokenColumn,    // In the head row, this is the server's time.
  kLeaseIdColumn,  // In the head row, this is kMysqlGraceBegin.
  kLeftColumn,
  kNameColumn,
  kLeaseColumns
};

constexpr char kBreakLease[] =
    "UPDATE trivet_lease SET lease_id = $2 "
    "WHERE name = $1 AND expires > $0 AND token = ";

// A new row's token starts at about the current time, so that the row does not
// look old enough to be deleted before its first grant.
constexpr char kAddLock[] = R"sql(
INSERT INTO trivet_lease
SELECT $1, GREATEST(IFNULL(lowest, 0), $0 - 1), '', '', 0
FROM (SELECT MAX(token) AS lowest FROM trivet_lease WHERE name = '') AS f
ON DUPLICATE KEY UPDATE token = token)sql";

std::string LeaseSql(const std::string& text, const LeaseKey& key,
                     absl::Duration ttl = {}) {
  return absl::Substitute(
      text, kMysqlNow, MysqlBytes(key.lock), MysqlBytes(key.lease_id),
      MysqlBytes(key.owner),
      absl::ToInt64Microseconds(absl::Ceil(ttl, absl::Microseconds(1))));
}

}  // namespace

std::string MysqlAcquireSql(const LeaseKey& key, absl::Duration ttl,
                            absl::Duration grace) {
  if (grace <= absl::ZeroDuration())
    return LeaseSql(absl::StrCat(kAcquireLease, kIfFree), key, ttl);
  std::string sql = LeaseSql(kAcquireLease, key, ttl);
  absl::SubstituteAndAppend(&sql, kIfFreeAfterGrace, kMysqlNow,
                            MysqlBytes(key.lease_id), kMysqlGraceBegin,
                            absl::ToInt64Microseconds(grace));
  return sql;
}
std::string MysqlRenewSql(const LeaseKey& key, absl::Duration ttl) {
  return LeaseSql(kRenewLease, key, ttl);
}
std::string MysqlReleaseSql(const LeaseKey& key) {
  return LeaseSql(kReleaseLease, key);
}
std::string MysqlReadSql(const std::set<std::string>& locks,
                         const std::string& note) {
  std::string sql = absl::StrCat("SELECT ", note, ", ", kMysqlNow, ", ",
                                 kMysqlGraceBegin, ", 0, ''");
  if (locks.empty()) return sql;
  absl::StrAppend(&sql, " UNION ALL ", LeaseSql(kSelectLease, {}), "name IN (");
  for (const std::string& lock : locks)
    absl::StrAppend(&sql, MysqlBytes(lock), ",");
  sql.back() = ')';
  return sql;
}
std::string MysqlListSql(const std::string& prefix) {
  std::string last = prefix;
  last.resize(std::max(last.size(), kLeaseTable.key_size), '\xff');
  return LeaseSql(absl::StrCat(kSelectLease,
                               "name BETWEEN $1 AND $2 ORDER "
                               "BY LOCATE('",
                               kJobInfix, "', name) > 0 LIMIT ",
                               2 * LockBackend::kListedMax + 1),
                  {prefix, last, ""});
}
std::string MysqlBreakSql(const std::string& lock, FencingToken token) {
  return LeaseSql(absl::StrCat(kBreakLease, token.value),
                  {lock, kBrokenLeaseId, ""});
}
std::string MysqlAddLockSql(const LeaseKey& key) {
  return LeaseSql(kAddLock, key);
}

MysqlReadHead MysqlHeadIn(const MysqlReply& reply) {
  for (const std::vector<std::string>& row : reply.rows) {
    int64_t now = 0;
    if (row.size() != kLeaseColumns || !row[kNameColumn].empty() ||
        !absl::SimpleAtoi(row[kTokenColumn], &now))
      continue;
    MysqlReadHead head = {absl::FromUnixMicros(now), row[kOwnerColumn], {}};
    if (int64_t begin = 0; absl::SimpleAtoi(row[kLeaseIdColumn], &begin))
      head.grace_begin = absl::FromUnixMicros(begin);
    return head;
  }
  return {};
}

absl::StatusOr<std::vector<HeldLease>> MysqlHeldIn(const MysqlReply& reply) {
  if (!reply.status.ok()) return reply.status;
  ListLimit limit;
  std::vector<HeldLease> held;
  for (const std::vector<std::string>& row : reply.rows) {
    uint64_t token = 0;
    int64_t left = 0;
    if (row.size() != kLeaseColumns ||
        !absl::SimpleAtoi(row[kTokenColumn], &token) ||
        !absl::SimpleAtoi(row[kLeftColumn], &left))
      return absl::DataLossError("trivet_lease has an invalid row");
    if (left <= 0 || !limit.Admit(row[kNameColumn])) continue;
    held.push_back({row[kNameColumn],
                    {row[kOwnerColumn],
                     {0, token},
                     row[kLeaseIdColumn] == kBrokenLeaseId,
                     absl::Microseconds(left)}});
  }
  if (!limit.status().ok()) return limit.status();
  return held;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
