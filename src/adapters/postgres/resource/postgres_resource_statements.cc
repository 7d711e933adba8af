// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/resource/postgres_resource_statements.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/postgres_waits.h"
#include "src/adapters/postgres/resource/postgres_fenced_connection.h"
#include "src/adapters/postgres/resource/postgres_session.h"
#include "src/databases/sql_votes.h"
#include "src/internal/random.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr size_t kGidSizeMax = 199;
constexpr char kNoSuchBranch[] = "42704";

// A prepared transaction keeps its advisory locks, also over a restart. So
// these tell whether a branch with the same id or key is prepared. The key's
// row is read by a later statement, which sees a commit that has just freed the
// lock.
constexpr char kLockId[] =
    "SELECT pg_try_advisory_xact_lock(hashtextextended($2, 0)), true";
constexpr char kLockIdAndKey[] = R"sql(
SELECT set_config('trivet.has_key', pg_try_advisory_xact_lock(
  hashtextextended('$0' || $1 || encode($3, 'hex'), 1))::text, true);
SELECT pg_try_advisory_xact_lock(hashtextextended($2, 0)),
  current_setting('trivet.has_key')::boolean, key IS NOT NULL,
  encode(work, 'base64'), encode(result, 'base64')
FROM (SELECT) AS one
LEFT JOIN $0.trivet_request ON participant = $1 AND key = $3)sql";

constexpr char kAddKey[] =
    "INSERT INTO $0.trivet_request VALUES ($1, $2, $3, $4); ";

constexpr char kListBranches[] = R"sql(
SELECT gid FROM pg_prepared_xacts
WHERE database = current_database() AND starts_with(gid, $2))sql";

constexpr char kDeleteExpiredKeys[] = R"sql(
WITH deleted AS (
  DELETE FROM $0.trivet_request WHERE participant = $1 AND key IN (
    SELECT key FROM $0.trivet_request
    WHERE participant = $1 AND committed < now() - interval '$2 ms' LIMIT $3)
  RETURNING true
) SELECT count(*) = $3 FROM deleted)sql";

}  // namespace

// The length keeps "a" from listing the branches of "a/b".
std::string PostgresResourceStatements::Prefix(const PostgresTerm& term) const {
  return absl::StrCat("trivet/", target_.schema, "/", term.participant.size(),
                      ":", term.participant, "/");
}

Vote PostgresResourceStatements::Prepare(const PostgresTerm& term,
                                         const TxnId& id,
                                         const std::string& key,
                                         const std::string& work) {
  Vote vote = RunBranch(term, id, key, work);
  connection_.End();
  return vote;
}

// Returns whether the id and the key are free, whether the key has committed,
// and then its work and result.
QueryReply PostgresResourceStatements::BeginBranch(const PostgresTerm& term,
                                                   const std::string& gid,
                                                   const std::string& key) {
  // With jitter, one side of a deadlock gives up first and the other succeeds.
  const auto half = static_cast<uint64_t>(
      absl::ToInt64Milliseconds(options_.lock_timeout) / 2);
  return connection_.Begin(
      term,
      absl::StrCat(
          "BEGIN; SET LOCAL lock_timeout = ", half + RandomSeed() % (half + 1),
          "; SET LOCAL statement_timeout = ",
          absl::ToInt64Milliseconds(options_.statement_timeout), "; ",
          connection_.Sql(key.empty() ? kLockId : kLockIdAndKey,
                          term.participant, SqlLiteral(gid), Bytea(key))));
}

Vote PostgresResourceStatements::RunBranch(const PostgresTerm& term,
                                           const TxnId& id,
                                           const std::string& key,
                                           const std::string& work) {
  const std::string gid = Prefix(term) + id.ToString();
  if (gid.size() > kGidSizeMax) {
    return VoteRetry(absl::InternalError(
        absl::StrCat("the branch's name has ", gid.size(),
                     " bytes, and PostgreSQL allows ", kGidSizeMax,
                     "; shorten the names of the coordinator, the participant "
                     "or the schema")));
  }
  QueryReply reply = BeginBranch(term, gid, key);
  if (reply.status.ok() && reply.Value(0) == "f") {
    // Its vote was lost in a crash, and its result with it.
    connection_.End();
    reply.status = Finish(term, id, Decision::kAbort);
    if (reply.status.ok()) reply = BeginBranch(term, gid, key);
  }
  if (!reply.status.ok()) return VoteRetry(reply.status);
  if (reply.Value(2) == "t") {
    std::string done;
    std::string result;
    if (!absl::Base64Unescape(reply.Value(3), &done) ||
        !absl::Base64Unescape(reply.Value(4), &result))
      return VoteRetry(absl::InternalError("the key's row is not in base64"));
    return VoteRepeated(done == work, std::move(result));
  }
  if (reply.Value(1) != "t") return VoteInProgress();

  PostgresSession sql(connection_.handle(),
                      options_.statement_timeout + target_.answer_timeout);
  absl::StatusOr<std::string> result = work_(sql, work);
  if (!sql.status().ok()) return VoteNo(sql.status());
  if (!result.ok()) return VoteNo(result.status());

  // Only the role that prepares a branch may finish it.
  reply = connection_.Continue(absl::StrCat(
      "RESET ROLE; SET LOCAL client_min_messages = warning; SELECT ",
      MakeDurableSql(), "; ",
      key.empty() ? ""
                  : connection_.Sql(kAddKey, term.participant, Bytea(key),
                                    Bytea(work), Bytea(*result)),
      "PREPARE TRANSACTION ", SqlLiteral(gid)));
  if (reply.status.ok()) return VoteWith(Vote::kYes, *std::move(result));
  // It may be prepared. If this fails too, the orphan scan aborts it.
  if (reply.lost || reply.unreplicated)
    Finish(term, id, Decision::kAbort).IgnoreError();
  return VoteNo(SessionErrorOf(reply));  // A deferred constraint is a refusal.
}

absl::Status PostgresResourceStatements::Finish(const PostgresTerm& term,
                                                const TxnId& id,
                                                Decision decision) {
  const QueryReply reply = connection_.Begin(
      term,
      absl::StrCat(decision == Decision::kCommit ? "COMMIT" : "ROLLBACK",
                   " PREPARED ", SqlLiteral(Prefix(term) + id.ToString())));
  if (reply.sqlstate != kNoSuchBranch) return reply.status;
  // An earlier try has finished it, perhaps without waiting for the standbys.
  return connection_.Begin(term, kAwaitStandbys).status;
}

absl::StatusOr<std::vector<TxnId>> PostgresResourceStatements::List(
    const PostgresTerm& term) {
  const std::string prefix = Prefix(term);
  const QueryReply reply = connection_.Begin(
      term,
      connection_.Sql(kListBranches, term.participant, SqlLiteral(prefix)));
  if (!reply.status.ok()) return reply.status;
  std::vector<TxnId> ids;
  for (const std::string& gid : reply.Column()) {
    // Anything else was not prepared by trivet.
    absl::StatusOr<TxnId> id =
        TxnId::Parse(gid.substr(std::min(prefix.size(), gid.size())));
    if (id.ok()) ids.push_back(*std::move(id));
  }
  return ids;
}

absl::StatusOr<bool> PostgresResourceStatements::DeleteExpiredKeys(
    const PostgresTerm& term) {
  // Longer times would overflow PostgreSQL's timestamps.
  const absl::Duration retention =
      std::min(options_.key_retention, absl::Hours(24 * 365 * 1000));
  const QueryReply reply = connection_.Begin(
      term,
      LimitLockWaitsSql(target_.answer_timeout) +
          connection_.Sql(kDeleteExpiredKeys, term.participant,
                          absl::ToInt64Milliseconds(retention), kKeysPerSweep));
  if (!reply.status.ok()) return reply.status;
  return reply.Value(0) == "t";
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
