// SPDX-License-Identifier: Apache-2.0
//
// PostgresFencedConnection: a connection of a PostgresResource, which works
// only while its epoch is the stored one.
//
// COMMIT PREPARED and ROLLBACK PREPARED cannot share a transaction with a check
// of the epoch, so the fence works on sessions:
//
//   a session  takes the advisory lock (participant, epoch),
//              THEN reads the epoch
//   Fence      stores the epoch,
//              THEN ends the sessions that hold older locks
//
// In either order of events, an old session is refused or ended.
//
// Thread safety: PostgresServerState is thread-safe, and a connection is
// thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_FENCED_CONNECTION_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_FENCED_CONNECTION_H_

#include <libpq-fe.h>

#include <atomic>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/substitute.h"
#include "src/adapters/postgres/postgres_blocking_connection.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The participant and the epoch that a call was made under.
struct PostgresTerm {
  std::string participant;
  Resource::Identity identity;
  bool is_database = false;  // Set if the term comes from JoinDatabases.
  bool has_markers = false;
  // Set once a later term has begun. Calls then fail without using a
  // connection.
  bool has_ended = false;
};

// A statement that each session plans only once. In `text`, $0 is the schema,
// $1 the participant, and $2 and later are parameters of the `types`.
struct PostgresPlan {
  const char* name;
  const char* types;
  const char* text;
};

// What the connections of one resource share.
struct PostgresServerState {
  explicit PostgresServerState(PostgresTarget to) : target(std::move(to)) {}

  const PostgresTarget target;

  // Whether the database's default isolation level is SERIALIZABLE. Only the
  // user's function runs at that level. trivet's own transactions need READ
  // COMMITTED, because each statement must see the latest commits. SetUp sets
  // this field before any thread starts.
  bool is_serializable = false;

  // The server processes of lost connections. Such a process may still be
  // running its last statement, and a late PREPARE or ROLLBACK would affect a
  // retry of the same branch. So no call begins until these processes have
  // ended.
  Mutex mu;
  std::set<int> abandoned ABSL_GUARDED_BY(mu);

  // Whether prepared statements are used. This is cleared once the user's
  // function has run DEALLOCATE ALL.
  std::atomic<bool> keeps_plans{true};

  // Whether this role can use trivet_refusal. Only a resource that serves a
  // ResourceDatabase may run without that table.
  std::atomic<bool> has_refusal_table{false};

  enum Concern { kNoMarkers, kSweep, kForsaken };
  // Sets the warning for `concern`. An empty text clears it.
  void Warn(Concern concern, std::string text) {
    const MutexLock lock(&mu);
    warnings[concern] = std::move(text);
  }
  std::map<Concern, std::string> warnings ABSL_GUARDED_BY(mu);
};

class PostgresFencedConnection {
 public:
  explicit PostgresFencedConnection(PostgresServerState* server)
      : server_(server),
        connection_([this] { return Connect(); }, server->target.answer_timeout,
                    PostgresBlockingConnection::Retry::kOnceAndStayOpen) {}
  PostgresFencedConnection(const PostgresFencedConnection&) = delete;
  PostgresFencedConnection& operator=(const PostgresFencedConnection&) = delete;

  // Each of these four methods must be called on a new object. `waivers` is
  // null if the participant keeps no markers (the rows that record its commits,
  // for audits). SetUp reads the default isolation level, and creates the
  // missing tables.
  absl::Status SetUp();
  absl::StatusOr<Resource::Identity> Identify(const std::string& participant);
  absl::StatusOr<PostgresTerm> Fence(const std::string& participant,
                                     Epoch epoch,
                                     const std::vector<TxnId>* waivers);
  absl::StatusOr<PostgresTerm> JoinDatabases(const std::string& database);

  // Runs the first statements of a call, which must be idempotent: they run
  // again if an old connection turns out to be dead. The status is kAborted
  // only if `term` is not the stored term. `plans` must list every plan that
  // the call uses.
  QueryReply Begin(const PostgresTerm& term, const std::string& sql,
                   const std::vector<const PostgresPlan*>& plans = {});

  // Returns SQL that opens one of trivet's own transactions. If this process
  // freezes inside it, the server ends it, so that its locks do not block the
  // next term's Fence.
  std::string BeginOwnSql() const;

  // REQUIRES: Begin has succeeded, and no reply since then was lost.
  QueryReply Continue(const std::string& sql);

  // Like Continue, for statements with parameters. Returns the first error.
  absl::Status ContinueWith(absl::FunctionRef<absl::Status(SqlSession&)> use);

  // Whether any process of `participant` is connected, at any epoch.
  absl::StatusOr<bool> HasSession(const std::string& participant);

  // Called after Identify, Fence or an audit has failed. A statement such as
  // VACUUM FULL or ALTER TABLE may be waiting for a prepared branch, and
  // blocking those calls. The branch cannot be finished until they succeed, and
  // PostgreSQL does not see that deadlock. This cancels the waiting statement
  // if it can, and describes it in the returned error.
  absl::Status BreakDeadlock(const std::string& participant,
                             const absl::Status& error);

  // Ends the call, and rolls back its transaction if that is still open.
  void End();

  // Undoes the user's SET statements, which outlast a prepared transaction.
  // REQUIRES: End has been called.
  void ResetSettings();

  // Closes the connection, so that the next call looks for the primary again.
  void Abandon();

  PGconn* handle() const { return connection_.handle(); }

  // Formats SQL in which $0 is the schema, $1 the participant, and $2 and later
  // are `values`.
  template <typename... Values>
  std::string Sql(const char* text, const std::string& participant,
                  const Values&... values) const {
    return absl::Substitute(text, '"' + server_->target.schema + '"',
                            SqlLiteral(participant), values...);
  }

  // Formats SQL that runs `plan`. The values are SQL expressions.
  template <typename... Values>
  std::string Call(const PostgresPlan& plan, const std::string& participant,
                   const Values&... values) const {
    if (!server_->keeps_plans) return Sql(plan.text, participant, values...);
    return absl::StrCat("EXECUTE ", plan.name, "(",
                        absl::StrJoin({absl::StrCat(values)...}, ", "), ")");
  }

 private:
  QueryReply Plan(const std::vector<const PostgresPlan*>& plans);
  std::string IdentitySql(const std::string& participant) const;
  absl::StatusOr<PostgresTarget::Connection> Connect();
  absl::Status CreateRefusalTable();
  absl::Status CreateMarkerTables();
  absl::Status RaiseEpoch(const std::string& participant, Epoch epoch,
                          const std::vector<TxnId>* waivers);
  absl::Status Join(const PostgresTerm& term);
  absl::Status EndAbandoned();
  absl::Status EndSessions(const std::string& participant,
                           const std::string& which);

  PostgresServerState* const server_;
  PostgresBlockingConnection connection_;
  int pid_ = 0;
  // The epoch of this term is 0 unless the session holds the term's advisory
  // lock.
  PostgresTerm term_;
  // The plans that are prepared in the current session.
  std::set<const PostgresPlan*> plans_;
  int calls_with_plans_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_FENCED_CONNECTION_H_
