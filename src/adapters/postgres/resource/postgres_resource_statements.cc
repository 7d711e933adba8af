// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/resource/postgres_resource_statements.h"

#include <libpq-fe.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/postgres_waits.h"
#include "src/adapters/postgres/resource/postgres_branch_plans.h"
#include "src/adapters/postgres/resource/postgres_fenced_connection.h"
#include "src/adapters/postgres/resource/postgres_markers.h"
#include "src/adapters/postgres/resource/postgres_row_watch.h"
#include "src/adapters/postgres/resource/postgres_session.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "src/internal/runbooks.h"
#include "src/io/poll_loop.h"
#include "src/parts/databases/resource/expiry_clock.h"
#include "src/parts/databases/resource/sql_markers.h"
#include "src/parts/databases/resource/sql_refusals.h"
#include "src/parts/databases/resource/sql_votes.h"
#include "src/txn/audit/tally.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr size_t kGidSizeMax = 199;
constexpr char kLockNotAvailable[] = "55P03";
constexpr char kDeadlockDetected[] = "40P01";
constexpr char kSerializationFailure[] = "40001";
constexpr char kNoSuchBranch[] = "42704";
// After a dump is restored into another database of the same server, the branch
// may still be prepared in the old database.
constexpr char kBranchInOtherDatabase[] = "0A000";
// The server also reports this when max_prepared_transactions is reached.
constexpr char kOutOfSharedMemory[] = "53200";

// Returns the vote after a statement of the branch has failed with `sqlstate`.
// A conflict with another transaction must not count as a failure of the
// resource, because the participant would resign over one locked row.
Vote VoteAfterError(const absl::Status& error, const std::string& sqlstate) {
  if (sqlstate == kLockNotAvailable || sqlstate == kDeadlockDetected ||
      sqlstate == kSerializationFailure)
    return Vote::Conflict(std::string(error.message()));
  return VoteNo(error);
}

constexpr char kLockTally[] = R"sql(
SELECT FROM $0.trivet_tally WHERE participant = $1 AND coordinator = $2
FOR UPDATE)sql";

constexpr char kListBranches[] = R"sql(
SELECT gid FROM pg_prepared_xacts
WHERE database = current_database() AND starts_with(gid, $2))sql";

// $4 is a table of request keys, and $5 its column with the time.
constexpr char kDeleteExpiredKeys[] = R"sql(
WITH deleted AS (
  DELETE FROM $0.$4 WHERE participant = $1 AND key IN (
    SELECT key FROM $0.$4
    WHERE participant = $1 AND $5 < to_timestamp($2 / 1000.0) LIMIT $3)
  RETURNING true
) SELECT count(*) = $3 FROM deleted)sql";

absl::StatusOr<std::string> BytesIn(const QueryReply& reply,
                                    BranchColumn column) {
  std::string bytes;
  if (absl::Base64Unescape(reply.Value(column), &bytes)) return bytes;
  return absl::InternalError("the key's row is not in base64");
}

}  // namespace

std::string PostgresResourceStatements::Prefix(const PostgresTerm& term) const {
  return BranchName::Prefix(target_.schema, term.participant);
}

absl::Status PostgresResourceStatements::WithMarkers(
    const PostgresTerm& term,
    absl::FunctionRef<absl::Status(SqlMarkers&)> use) {
  return connection_.ContinueWith([&](SqlSession& sql) {
    const SqlDialect dialect =
        PostgresDialect(target_.schema, term.participant);
    SqlMarkers markers(&sql, &dialect, term.participant);
    return use(markers);
  });
}

Vote PostgresResourceStatements::Prepare(const PostgresTerm& term,
                                         const TxnContext& branch,
                                         const std::string& work,
                                         bool stores_refusal, bool may_wait) {
  Vote vote = RunBranch(term, branch, work, may_wait);
  if (stores_refusal && !branch.key.empty() && IsRefusalOfWork(vote))
    vote = StoreRefusal(term, branch, work, vote);
  connection_.End();
  if (std::exchange(has_stray_settings_, false)) connection_.ResetSettings();
  return vote;
}

// Returns the branch's lock_timeout in milliseconds. A branch that gives up has
// wasted several round trips of its connection, so even an overdue branch waits
// as long as those take.
uint64_t PostgresResourceStatements::LockWaitOfBranch(bool may_wait) const {
  constexpr int kRoundTripsOfATry = 4;
  const absl::Duration half = options_.lock_timeout / 2;
  const auto least = static_cast<uint64_t>(absl::ToInt64Milliseconds(
      may_wait ? half : std::min(half, kRoundTripsOfATry * round_trip_)));
  // The timeout has jitter, so that one side of a deadlock gives up first and
  // the other succeeds.
  return least + (may_wait ? RandomSeed() % (least + 1) : 1);
}

std::array<std::string, 4> PostgresResourceStatements::LockParameters(
    const PostgresTerm& term, const TxnId& id, const std::string& key,
    bool may_wait) const {
  return {absl::StrCat("'", LockWaitOfBranch(may_wait), "'"),
          absl::StrCat(
              "'", absl::ToInt64Milliseconds(options_.statement_timeout), "'"),
          SqlLiteral(Prefix(term) + id.ToString()), Bytea(key)};
}

absl::Status PostgresResourceStatements::RaiseIsolation(
    const PostgresTerm& term, const TxnContext& branch, bool may_wait) {
  if (!server_.is_serializable) return absl::OkStatus();
  const auto [wait, timeout, gid, key] =
      LockParameters(term, branch.id, branch.key, may_wait);
  const QueryReply reply = connection_.Continue(connection_.Sql(
      PostgresBranchPlans::For(term.has_markers, !branch.key.empty()).serialize,
      term.participant, wait, timeout, gid, key));
  // The session may still hold the branch's locks, which only its end releases.
  if (!reply.status.ok()) connection_.Abandon();
  return reply.status;
}

QueryReply PostgresResourceStatements::BeginBranch(const PostgresTerm& term,
                                                   const TxnId& id,
                                                   const std::string& key,
                                                   bool may_wait) {
  const std::string& name = term.participant;
  const MonotonicTime began = PollLoop::Now();
  const auto& plans = PostgresBranchPlans::For(term.has_markers, !key.empty());
  const auto [wait, timeout, gid, bytes] =
      LockParameters(term, id, key, may_wait);
  std::vector<const PostgresPlan*> used = {&plans.lock, &plans.read,
                                           &plans.store};
  if (!key.empty()) used.push_back(&plans.refuse);
  QueryReply reply = connection_.Begin(
      term,
      absl::StrCat(
          "BEGIN; ",
          connection_.Call(plans.lock, name, wait, timeout, gid, bytes), "; ",
          connection_.Call(plans.read, name, SqlLiteral(id.coordinator),
                           id.number.epoch, id.number.sequence, bytes)),
      used);
  if (reply.status.ok())
    round_trip_ = std::min(round_trip_, PollLoop::Now() - began);
  return reply;
}

std::optional<Vote> PostgresResourceStatements::VoteOnRepeat(
    const QueryReply& begun, const std::string& work) {
  if (begun.Value(kHasCommitted) == "t") {
    const absl::StatusOr<std::string> done = BytesIn(begun, kCommittedWork);
    absl::StatusOr<std::string> result =
        done.ok() ? BytesIn(begun, kCommittedResult) : done;
    if (!result.ok()) return VoteRetry(result.status());
    return VoteRepeated(*done == work, *std::move(result));
  }
  const bool is_key_locked = begun.Value(kHasKey) == "f";
  if (!is_key_locked && !begun.Value(kRefusalCode).empty())
    return VoteOnRefusedKey(begun, work);
  if (begun.Value(kIsPast) == "t") return VoteTooLate();
  if (is_key_locked) return Vote::KeyInProgress();
  return std::nullopt;
}

Vote PostgresResourceStatements::VoteOnRefusedKey(const QueryReply& begun,
                                                  const std::string& work) {
  const absl::StatusOr<std::string> refused = BytesIn(begun, kRefusedWork);
  absl::StatusOr<std::string> reason =
      refused.ok() ? BytesIn(begun, kRefusalReason) : refused;
  if (!reason.ok()) return VoteRetry(reason.status());
  int code = 0;
  if (!absl::SimpleAtoi(begun.Value(kRefusalCode), &code))
    return Vote::Failure("the code in trivet_refusal is not a number");
  // The try that stored the refusal may have failed while it waited for the
  // standbys. A failover could then lose the refusal, so this waits for them.
  const QueryReply waited =
      connection_.Continue(absl::StrCat(kAwaitStandbys, "; COMMIT"));
  if (!waited.status.ok()) return VoteRetry(waited.status);
  return VoteRefusedBefore(*refused == work, {code, *std::move(reason)});
}

Vote PostgresResourceStatements::RunBranch(const PostgresTerm& term,
                                           const TxnContext& branch,
                                           const std::string& work,
                                           bool may_wait) {
  const TxnId& id = branch.id;
  const std::string& key = branch.key;
  const std::string gid = Prefix(term) + id.ToString();
  if (gid.size() > kGidSizeMax) {
    return VoteRetry(absl::InternalError(
        absl::StrCat("the branch's name has ", gid.size(),
                     " bytes, and PostgreSQL allows ", kGidSizeMax,
                     "; shorten the names of the coordinator, the participant "
                     "or the schema")));
  }
  QueryReply reply = BeginBranch(term, id, key, may_wait);
  if (reply.status.ok() && reply.Value(kHasId) == "f") {
    // A branch with this id is already prepared. Its vote and its result were
    // lost in a crash, so it is rolled back and run again.
    connection_.End();
    reply.status = Finish(term, id, Decision::kAbort);
    if (reply.status.ok()) reply = BeginBranch(term, id, key, may_wait);
  }
  if (!reply.status.ok()) return VoteRetry(reply.status);
  if (std::optional<Vote> repeat = VoteOnRepeat(reply, work))
    return *std::move(repeat);
  if (const absl::Status raised = RaiseIsolation(term, branch, may_wait);
      !raised.ok())
    return VoteRetry(raised);

  PostgresSession sql(connection_.handle(),
                      options_.statement_timeout + target_.answer_timeout);
  sql.set_context(branch);
  const int pid = PQbackendPID(connection_.handle());
  watch_.Begin(pid, term, id, key);
  absl::StatusOr<std::string> result =
      GuardedWork([&] { return work_(sql, work); });
  has_stray_settings_ = sql.may_have_changed_settings();
  const PostgresRowWatch::Ending on_lock =
      may_wait ? PostgresRowWatch::kLockTimeout : PostgresRowWatch::kDidNotWait;
  std::optional<Vote> gave_way =
      watch_.End(pid, sql.has_timed_out_on_lock() ? on_lock
                      : sql.was_cancelled()       ? PostgresRowWatch::kCancelled
                                                  : PostgresRowWatch::kInTime);
  if (sql.has_found_read_only()) connection_.Abandon();
  if (gave_way.has_value()) return *std::move(gave_way);
  if (!sql.status().ok()) return VoteAfterError(sql.status(), sql.sqlstate());
  if (!result.ok()) return VoteNo(ErrorOfWork(result.status()));

  // The role is reset, because only the role that prepares a branch may finish
  // it.
  reply = connection_.Continue(absl::StrCat(
      "RESET ROLE; ",
      connection_.Call(
          PostgresBranchPlans::For(term.has_markers, !key.empty()).store,
          term.participant, SqlLiteral(id.coordinator), id.number.epoch,
          id.number.sequence, Bytea(key), Bytea(key.empty() ? "" : work),
          Bytea(key.empty() ? "" : *result)),
      "; ", "PREPARE TRANSACTION ", SqlLiteral(gid)));
  if (reply.status.ok()) return Vote::Yes(*std::move(result));
  // The branch may have been prepared after all. If this rollback fails too,
  // the next ListPrepared finds the branch.
  if (reply.lost || reply.unreplicated)
    Finish(term, id, Decision::kAbort).IgnoreError();
  if (reply.sqlstate == kLockNotAvailable && !may_wait)
    return Vote::HeldRow(std::string(reply.status.message()));
  if (reply.sqlstate == kOutOfSharedMemory)
    return Vote::Overload(std::string(reply.status.message()));
  // A violation of a deferred constraint shows only in PREPARE TRANSACTION, and
  // counts as a refusal. An error of trivet's own statement before it does not.
  const Vote vote = VoteAfterError(SessionErrorOf(reply), reply.sqlstate);
  const bool has_stored = absl::StartsWith(reply.tag, "SELECT");
  return vote.is_refusal && !has_stored ? VoteRetry(reply.status) : vote;
}

// The branch's locks end with its rollback, or already with a failed statement.
// So the key is locked and looked up again, all in the rollback's round trip.
// The level is READ COMMITTED even in a serializable database, because the
// look-up needs a snapshot that is newer than the lock.
Vote PostgresResourceStatements::StoreRefusal(const PostgresTerm& term,
                                              const TxnContext& branch,
                                              const std::string& work,
                                              const Vote& refusal) {
  const std::string& name = term.participant;
  const auto& plans =
      PostgresBranchPlans::For(term.has_markers, /*has_key=*/true);
  const auto [wait, timeout, gid, key] =
      LockParameters(term, branch.id, branch.key, /*may_wait=*/true);
  const RefusalColumns columns = RefusalColumns::Of(refusal);
  // A failed PREPARE TRANSACTION has already rolled the branch back.
  const bool is_open =
      PQtransactionStatus(connection_.handle()) != PQTRANS_IDLE;
  QueryReply reply = connection_.Continue(absl::StrCat(
      is_open ? "ROLLBACK; " : "", "BEGIN ISOLATION LEVEL READ COMMITTED; ",
      connection_.Call(plans.lock, name, wait, timeout, gid, key), "; ",
      connection_.Call(plans.refuse, name, key, Bytea(work), columns.code,
                       Bytea(columns.reason)),
      "; COMMIT"));
  if (!reply.status.ok()) return VoteRetry(reply.status);
  if (reply.Value(0) == "t")
    return Vote::StoredRefusal(refusal.reason, refusal.refusal_code);
  // Another branch has used the key in the meantime.
  reply = BeginBranch(term, branch.id, branch.key, /*may_wait=*/true);
  if (!reply.status.ok()) return VoteRetry(reply.status);
  return VoteOnRepeat(reply, work).value_or(Vote::KeyInProgress());
}

absl::Status PostgresResourceStatements::Finish(const PostgresTerm& term,
                                                const TxnId& id,
                                                Decision decision) {
  const QueryReply reply = connection_.Begin(
      term,
      absl::StrCat(decision == Decision::kCommit ? "COMMIT" : "ROLLBACK",
                   " PREPARED ", SqlLiteral(Prefix(term) + id.ToString())));
  if (reply.sqlstate != kNoSuchBranch &&
      reply.sqlstate != kBranchInOtherDatabase)
    return reply.status;
  // The branch is gone. An earlier try may have finished it without waiting for
  // the standbys, so this waits for them.
  absl::Status status = connection_.Begin(term, kAwaitStandbys).status;
  if (!status.ok() || decision == Decision::kAbort || !term.has_markers)
    return status;
  return WithMarkers(term, [&](SqlMarkers& markers) {
    return CheckCommitted(id.number, markers.Of(id.coordinator));
  });
}

absl::StatusOr<std::vector<TxnId>> PostgresResourceStatements::List(
    const PostgresTerm& term) {
  // A read-only server is an error, because an elected participant uses this
  // call to learn whether it can serve. A ResourceDatabase is exempt, because
  // its recovery can finish branches without writing.
  QueryReply reply = connection_.Begin(term, "SHOW transaction_read_only");
  if (reply.Value(0) == "on" && !term.is_database) {
    return absl::UnavailableError(
        target_.name +
        " is read-only; check its disk, and default_transaction_read_only");
  }
  if (reply.status.ok())
    reply = connection_.Continue(
        connection_.Sql(kListBranches, term.participant,
                        SqlLiteral("trivet/" + target_.schema + "/")));
  if (!reply.status.ok()) return reply.status;
  std::vector<TxnId> ids;
  std::map<std::string, int> others;
  for (const std::string& gid : reply.Column()) {
    std::optional<BranchName> name = BranchName::Parse(gid);
    if (!name.has_value()) continue;
    if (name->participant == term.participant) {
      ids.push_back(std::move(name->id));
    } else if (!absl::StartsWith(name->participant, ParticipantOf(""))) {
      ++others[name->participant];
    }
  }
  if (absl::Status status = WarnOfForsaken(others); !status.ok()) return status;
  return ids;
}

// Warns of participants that have prepared branches but are not running.
// `branches` has the number of branches of each other participant.
absl::Status PostgresResourceStatements::WarnOfForsaken(
    const std::map<std::string, int>& branches) {
  std::string text;
  for (const auto& [participant, count] : branches) {
    const absl::StatusOr<bool> is_connected =
        connection_.HasSession(participant);
    if (!is_connected.ok()) return is_connected.status();
    if (*is_connected) continue;
    absl::StrAppend(&text, "participant ", Quoted(participant, kGidSizeMax),
                    " is not running, and keeps ", count,
                    count == 1 ? " branch" : " branches", " prepared in ",
                    target_.name, "; ");
  }
  if (!text.empty()) {
    text = WithRunbook(
        runbook::kParticipantGone,
        text +
            "start it, or use `trivet txn resolve` and then `trivet txn retire`"
            ", or ResolveTransaction and RetireParticipant");
  }
  server_.Warn(PostgresServerState::kForsaken, std::move(text));
  return absl::OkStatus();
}

absl::StatusOr<std::optional<std::string>> PostgresResourceStatements::FindKey(
    const PostgresTerm& term, const std::string& key) {
  const auto& plans =
      PostgresBranchPlans::For(/*has_markers=*/false, /*has_key=*/true);
  const std::string limit =
      absl::StrCat("'", LockWaitMillis(target_.answer_timeout), "'");
  // The empty gid matches no branch, so only the request key is checked.
  const QueryReply reply = connection_.Begin(
      term, absl::StrCat(connection_.Sql(plans.lock.text, term.participant,
                                         limit, limit, "''", Bytea(key)),
                         "; ",
                         connection_.Sql(plans.read.text, term.participant,
                                         "''", 0, 0, Bytea(key))));
  if (!reply.status.ok()) return absl::UnavailableError(reply.status.message());
  if (reply.Value(kHasCommitted) == "t")
    return BytesIn(reply, kCommittedResult);
  if (reply.Value(kHasKey) == "f") return KeyInProgress();
  return std::nullopt;
}

absl::StatusOr<AuditResult> PostgresResourceStatements::Audit(
    const PostgresTerm& term, const std::string& coordinator,
    const AuditRequest& request) {
  // An audit locks the tally, so that it cannot overwrite a tally that was
  // restored after the audit read it. The lock costs a disk sync, so an audit
  // that only compares tries without the lock first.
  for (bool locks_tally = request.advance_to != TxnNumber();;
       locks_tally = true) {
    const auto audited = AuditOnce(term, coordinator, request, locks_tally);
    if (!audited.ok()) return audited.status();
    if (const std::optional<AuditResult>& result = *audited) return *result;
  }
}

absl::StatusOr<std::optional<AuditResult>>
PostgresResourceStatements::AuditOnce(const PostgresTerm& term,
                                      const std::string& coordinator,
                                      const AuditRequest& request,
                                      bool locks_tally) {
  const absl::Cleanup end = [this] { connection_.End(); };
  absl::Status status =
      connection_.Begin(term, connection_.BeginOwnSql() + "SELECT").status;
  if (status.ok() && !term.has_markers) status = NotMarking();
  if (status.ok() && locks_tally)
    status = connection_
                 .Continue(connection_.Sql(kLockTally, term.participant,
                                           SqlLiteral(coordinator)))
                 .status;
  absl::StatusOr<AuditResult> result;
  bool has_written = false;
  if (status.ok()) {
    status = WithMarkers(term, [&](SqlMarkers& markers) {
      result = RunAudit(coordinator, request, markers.Of(coordinator));
      has_written = markers.has_written_tally();
      return result.status();
    });
  }
  if (status.ok() && !locks_tally && (has_written || !result->finding.empty()))
    return std::nullopt;
  if (status.ok()) status = connection_.Continue("COMMIT").status;
  if (!status.ok()) return connection_.BreakDeadlock(term.participant, status);
  return *std::move(result);
}

absl::StatusOr<bool> PostgresResourceStatements::DeleteExpired(
    const PostgresTerm& term, ExpiryClock* clock) {
  const absl::Cleanup end = [this] { connection_.End(); };
  QueryReply reply = connection_.Begin(
      term, connection_.BeginOwnSql() +
                "SELECT floor(extract(epoch FROM now()) * 1000)::bigint");
  if (!reply.status.ok()) return reply.status;
  int64_t millis = 0;
  if (!absl::SimpleAtoi(reply.Value(0), &millis))
    return absl::InternalError("the server's time is not a number");
  absl::Time cutoff;
  bool has_markers = false;
  absl::Status status = WithMarkers(term, [&](SqlMarkers& markers) {
    cutoff =
        clock->Cutoff(absl::FromUnixMillis(millis), ExpiryClock::Steady::now(),
                      term.has_markers ? &markers : nullptr);
    has_markers = term.has_markers && markers.DeleteExpired(cutoff);
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  const auto delete_sql = [&](const char* table, const char* time) {
    return connection_.Sql(kDeleteExpiredKeys, term.participant,
                           absl::ToUnixMillis(cutoff), kKeysPerSweep, table,
                           time);
  };
  bool has_refusals = false;
  if (server_.has_refusal_table) {
    reply = connection_.Continue(delete_sql("trivet_refusal", "refused"));
    if (!reply.status.ok()) return reply.status;
    has_refusals = reply.Value(0) == "t";
  }
  reply = connection_.Continue(delete_sql("trivet_request", "committed") +
                               "; COMMIT");
  if (!reply.status.ok()) return reply.status;
  return has_markers || has_refusals || reply.Value(0) == "t";
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
