// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/database/postgres_own_connection.h"

#include <libpq-fe.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/strings/substitute.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/database/postgres_receipt.h"
#include "src/adapters/postgres/postgres_blocking_connection.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/adapters/postgres/postgres_waits.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/io/assumptions.h"
#include "src/io/poll_loop.h"
#include "src/io/primary_watch.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Copies of one cluster share the system identifier, so trivet.name tells them
// apart. That name is either a setting, or a part of the database's comment,
// which the database's owner can change.
constexpr char kIdentify[] = R"sql(
SELECT concat_ws('.', 'pg', system_identifier, d.oid,
         left(encode(sha256(convert_to(nullif(concat_ws(' ',
           nullif(current_setting('trivet.name', true), ''),
           substring(shobj_description(d.oid, 'pg_database')
                     FROM 'trivet[.]name *= *([^[:space:]]+)')), ''),
           'UTF8')), 'hex'), 16)),
       current_user, d.oid, datname,
       current_setting('max_prepared_transactions') <> '0', pg_backend_pid(),
       extract(epoch FROM pg_postmaster_start_time()),
       current_setting('synchronous_standby_names'), pg_is_in_recovery()
FROM pg_control_system(), pg_database d WHERE datname = current_database())sql";

constexpr char kSchemasWith[] = R"sql(
SELECT nspname FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
WHERE relname = '$0' AND relkind IN ('r', 'p') AND relpersistence <> 't'
  AND nspname ~ '^[a-z_][a-z0-9_]*$$' ORDER BY nspname)sql";

std::string ServerOf(const PGconn* connection) {
  return absl::StrCat("PostgreSQL at ", PQhost(connection), ":",
                      PQport(connection));
}

PostgresIdentity IdentityIn(const QueryReply& reply, const PGconn* connection,
                            const std::string& server) {
  // The name includes the alias, because behind a pooler, two databases may
  // differ in nothing else.
  const std::string alias = PQdb(connection);
  return {reply.Value(0),
          reply.Value(1),
          reply.Value(2),
          absl::StrCat(reply.Value(3), " (", server,
                       alias == reply.Value(3) ? "" : "/" + alias, ")"),
          reply.Value(4) == "t",
          reply.Value(5) != absl::StrCat(PQbackendPID(connection))};
}

}  // namespace

PostgresOwnConnection::PostgresOwnConnection(PostgresTarget target)
    : target_(std::move(target)),
      unknown_{"", "", "", target_.name},
      connection_(MakeForkSafe<PostgresBlockingConnection>(
          [this] { return Connect(); }, target_.answer_timeout,
          PostgresBlockingConnection::Retry::kOnce)) {
  target_.watch->AdmitFrozen();
}

absl::Status PostgresOwnConnection::Identify() {
  return is_identified_ ? absl::OkStatus() : Run("SELECT", false).status;
}

absl::Status PostgresOwnConnection::CheckPeer(PGconn* other, bool* is_pooled) {
  const QueryReply reply =
      PostgresQuery(other, target_.answer_timeout)
          .Run(CheckStandbysSql(target_.answer_timeout) + ";" + kIdentify);
  if (!reply.status.ok()) return WithContext(identity().name, reply.status);
  const PostgresIdentity peer = IdentityIn(reply, other, ServerOf(other));
  *is_pooled = peer.is_pooled;
  absl::Status status = CheckSame(peer);
  if (status.ok() && reply.Value(8) == "t") {
    return absl::UnavailableError(
        absl::StrCat("the connection leads to a standby of ", identity().name,
                     ", as during a switch-over; reconnect it to the primary"));
  }
  if (status.ok()) NoteStandbys(reply.Value(7));
  const auto is_same_server = [&] {
    const std::string own = view().instance;
    return own.empty() || own == reply.Value(6);
  };
  if (!status.ok() || is_same_server()) return status;
  status = FollowAddress(/*is_urgent=*/true);
  if (status.ok()) status = Run("SELECT", false).status;
  if (!status.ok() || is_same_server()) return status;
  return absl::UnavailableError(
      absl::StrCat("the connection leads to ", ServerOf(other),
                   ", which is a copy or a former primary of ", identity().name,
                   ", so its branches could not be recovered; reconnect it to "
                   "the address of PostgresDatabase::Open"));
}

absl::Status PostgresOwnConnection::CheckCurrent() {
  if (IsForked()) return absl::OkStatus();
  const ServerView server = view();
  if (!server.is_frozen && target_.watch->Check(server).ok())
    return absl::OkStatus();
  // Only a new session shows whether the server accepts writes again.
  if (server.is_frozen) {
    const MutexLock lock(&mu_);
    connection_->Close();
  }
  const absl::Status status = Run("SELECT", false).status;
  return status.ok() && view().is_frozen ? Named(FrozenError(view())) : status;
}

absl::Status PostgresOwnConnection::CheckCurrentNow() {
  const QueryReply reply = Run("SHOW default_transaction_read_only", false);
  if (!reply.status.ok()) return reply.status;
  if (reply.Value(0) == "on") {
    const MutexLock lock(&view_mu_);
    view_.is_frozen = true;
  }
  return CheckCurrent();
}

std::vector<std::string> PostgresOwnConnection::Warnings() {
  return IsForked() ? std::vector<std::string>() : view().warnings;
}

ServerView PostgresOwnConnection::view() {
  const MutexLock lock(&view_mu_);
  return view_;
}

absl::Status PostgresOwnConnection::FollowAddress(bool is_urgent) {
  if (IsForked()) return CheckNotForked();
  const MonotonicTime asked_at = PollLoop::Now();
  const MutexLock lock(&mu_);
  if (connection_->handle() == nullptr) return FailureSince(asked_at);
  if (is_urgent || PollLoop::Now() >= followed_at_ + kAddressCheckLasts) {
    if (!target_.RecheckAddress(view()).ok()) connection_->Close();
    followed_at_ = PollLoop::Now();
  }
  return absl::OkStatus();
}

// Returns the error of a failed attempt that began after `asked_at`. Waiting
// threads share that error, because on a silent server, their timeouts would
// otherwise add up.
absl::Status PostgresOwnConnection::FailureSince(MonotonicTime asked_at) const {
  return connection_->handle() == nullptr && asked_at < failed_try_began_
             ? failure_
             : absl::OkStatus();
}

absl::Status PostgresOwnConnection::CheckSame(
    const PostgresIdentity& other) const {
  const PostgresIdentity& own = identity();
  if (other.id == own.id && other.user == own.user) return absl::OkStatus();
  if (other.id == own.id) {
    return absl::FailedPreconditionError(absl::StrCat(
        own.name, ": the connection has the role ", Quoted(other.user),
        ", but recovery runs as ", Quoted(own.user),
        "; connect as that user, or run RESET ROLE. For another role, run SET "
        "LOCAL ROLE after Begin, and RESET ROLE before Commit"));
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "the connection leads to ", other.name, ", id ", other.id, ", as ",
      Quoted(other.user), ", but this PostgresDatabase is ", own.name, ", id ",
      own.id, ", as ", Quoted(own.user),
      "; if it was restored or moved on purpose, restart the service"));
}

// This uses READ COMMITTED, because under SERIALIZABLE a scan of the decisions
// would make concurrent commits fail.
QueryReply PostgresOwnConnection::Read(const std::string& sql) {
  return Run("SET TRANSACTION ISOLATION LEVEL READ COMMITTED; " +
                 LimitLockWaitsSql(target_.answer_timeout) + sql,
             false);
}

// The wait for locks is short, because one locked row must not delay the
// recovery of other transactions for long.
std::string PostgresOwnConnection::Begin() const {
  return BeginDurableSql(std::min(target_.answer_timeout, absl::Seconds(1.25)),
                         IfFrozen::kWrite);
}

QueryReply PostgresOwnConnection::WriteDurably(const std::string& sql) {
  return RunDurably(Begin() + sql + "; COMMIT");
}

QueryReply PostgresOwnConnection::WriteLazily(const std::string& sql) {
  return Run(
      Begin() + "SET LOCAL synchronous_commit = off; " + sql + "; COMMIT",
      false);
}

QueryReply PostgresOwnConnection::WriteAndRollBack(const std::string& sql) {
  return Run(Begin() + sql + "; ROLLBACK", false);
}

absl::Status PostgresOwnConnection::AwaitStandbys() {
  if (IsForked()) return CheckNotForked();
  return standbys_.RunFromNow(
      [this] { return WriteDurably(kAwaitStandbys).status; });
}

QueryReply PostgresOwnConnection::RunDurably(const std::string& sql) {
  return Run(sql, true);
}

QueryReply PostgresOwnConnection::RunDurablyAs(const std::string& role,
                                               const std::string& sql) {
  PostgresOwnConnection other(target_);
  QueryReply reply = other.Run(
      "SELECT set_config('role', " + SqlLiteral(role) + ", false)", false);
  if (reply.status.ok()) reply.status = CheckSame(other.identity());
  return reply.status.ok() ? other.RunDurably(sql) : reply;
}

absl::StatusOr<std::vector<std::string>> PostgresOwnConnection::SchemasWith(
    const char* table) {
  const QueryReply reply = Read(absl::Substitute(kSchemasWith, table));
  if (!reply.status.ok()) return reply.status;
  return reply.Column();
}

QueryReply PostgresOwnConnection::Run(const std::string& sql, bool is_durable) {
  return Exchange(is_durable,
                  [&](PostgresQuery* query) { return query->Run(sql); });
}

std::vector<QueryReply> PostgresOwnConnection::RunEachDurably(
    const std::vector<std::string>& statements) {
  std::vector<QueryReply> replies;
  const QueryReply last =
      Exchange(/*is_durable=*/true, [&](PostgresQuery* query) {
        // PgBouncer before 1.21 can lose the replies of a pipeline.
        replies =
            query->RunEach(statements, /*may_pipeline=*/!identity().is_pooled);
        return replies.back();
      });
  for (QueryReply& reply : replies) reply.status = ErrorOf(reply);
  replies.resize(statements.size(), last);
  return replies;
}

QueryReply PostgresOwnConnection::Exchange(
    bool is_durable, absl::FunctionRef<QueryReply(PostgresQuery*)> ask) {
  QueryReply reply;
  reply.status = CheckNotForked();
  if (!reply.status.ok()) return reply;
  const MonotonicTime asked_at = PollLoop::Now();
  const MutexLock lock(&mu_);
  reply.status = FailureSince(asked_at);
  if (!reply.status.ok()) return reply;
  const MonotonicTime began = PollLoop::Now();
  if (connection_->handle() != nullptr &&
      !target_.Recheck(view(), PollLoop::Now()).ok())
    connection_->Close();
  reply = connection_->Run(
      is_durable, [&](PostgresQuery* query, bool check_standbys) {
        QueryReply answer;
        if (check_standbys)
          answer = query->Run(CheckStandbysSql(target_.answer_timeout));
        if (answer.status.ok()) answer = ask(query);
        answer.status = ErrorOf(answer);
        return answer;
      });
  if (connection_->handle() == nullptr && !reply.status.ok()) {
    failed_try_began_ = began;
    failure_ = reply.status;
  }
  return reply;
}

absl::StatusOr<PostgresTarget::Connection> PostgresOwnConnection::Connect() {
  ServerView reached;
  auto connection = target_.ConnectAndWait(&reached);
  if (!connection.ok()) return Named(Unmarked(connection.status()));
  const QueryReply reply =
      PostgresQuery(connection->get(), target_.answer_timeout).Run(kIdentify);
  if (!reply.status.ok()) return ErrorOf(reply);
  // With several hosts, the name lists them all, so that it stays correct after
  // a failover.
  const bool has_list = absl::StrContains(target_.name, ',');
  const PostgresIdentity found =
      IdentityIn(reply, connection->get(),
                 has_list ? target_.name : ServerOf(connection->get()));
  const QueryReply probe =
      PostgresQuery(connection->get(), target_.answer_timeout)
          .Run(ProbeHistorySql());
  if (absl::IsUnavailable(probe.status)) return Named(probe.status);
  const absl::Status history = TriedValue(probe, 0).status();
  if (!history.ok() && found.can_prepare) {
    reached.warnings.push_back(absl::StrCat(
        found.name, " does not show its WAL positions (", history.message(),
        "), so a commit that a failover or restore has lost can go unnoticed; "
        "compare the databases after such an event"));
  }
  if (!is_identified_) {
    identity_ = found;
    can_prepare_ = found.can_prepare;
    shows_history_ = history.ok();
    is_identified_ = true;
  }
  // Another database at this address is rejected, because it has none of the
  // decisions.
  absl::Status same = CheckSame(found);
  if (!same.ok()) return same;
  can_prepare_ = found.can_prepare;
  shows_history_ = history.ok();
  const MutexLock lock(&view_mu_);
  if (view_.instance != reached.instance) ++moves_;
  view_ = std::move(reached);
  return connection;
}

absl::Status PostgresOwnConnection::Named(const absl::Status& status) const {
  if (status.ok()) return status;
  const std::string message(
      absl::StripPrefix(status.message(), target_.name + ": "));
  return WithContext(identity().name, WithMessage(status, message));
}

absl::Status PostgresOwnConnection::ErrorOf(const QueryReply& reply) const {
  if (!reply.timed_out || !identity().is_pooled) return Named(reply.status);
  return Named(absl::UnavailableError(absl::StrCat(
      reply.status.message(),
      "; its pooler may be full of clients that wait for a prepared row; "
      "give PostgresDatabase::Open a direct connection or a pool of its own")));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
