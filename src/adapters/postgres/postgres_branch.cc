// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/postgres_branch.h"

#include <libpq-fe.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {
namespace {

absl::Status EndedEarly() {
  return absl::AbortedError(
      "the branch's transaction was ended before Commit, and may have "
      "committed alone; do not run COMMIT or ROLLBACK in it");
}

// trivet.mark is set for one transaction only. If it has changed, a statement
// of the caller has ended the transaction and begun another.
class PostgresBranch final : public DatabaseBranch {
 public:
  PostgresBranch(PGconn* connection, const PostgresBranchSettings& settings,
                 std::string mark)
      : settings_(settings),
        mark_(std::move(mark)),
        query_(connection, settings.timeout) {}
  ~PostgresBranch() override { query_.Rollback(); }

  void StartPrepare(const TxnId& id) override {
    id_ = id;
    query_.Send(absl::StrCat(
        "SELECT pg_current_xact_id(), current_setting('trivet.mark', true), "
        "current_user, current_setting('synchronous_commit'), "
        "current_setting('synchronous_standby_names'), ",
        kMakeDurable, "; PREPARE TRANSACTION ",
        SqlLiteral(settings_.gid_prefix + id.ToString())));
  }

  absl::StatusOr<std::string> AwaitPrepare() override {
    const QueryReply reply = query_.Await();
    if (!reply.status.ok()) return ErrorOf(reply);
    // PREPARE can also answer ROLLBACK, without an error.
    if (reply.tag != "PREPARE TRANSACTION") return EndedEarly();
    absl::Status status =
        reply.Value(1) == mark_ ? absl::OkStatus() : EndedEarly();
    if (reply.Value(2) != settings_.user) {
      status.Update(absl::AbortedError(absl::StrCat(
          "the role is ", Quoted(reply.Value(2)),
          ", whose branches recovery does not see; reset it before Commit")));
    }
    if (!status.ok()) {
      query_.Run(settings_.FinishSql(id_, Decision::kAbort));
      return status;
    }
    ignores_standbys_ =
        reply.Value(3) != reply.Value(5) && !reply.Value(4).empty();
    return reply.Value(0);
  }

  void StartFinish(Decision decision) override {
    query_.Send(settings_.FinishSql(id_, decision));
  }

  // No setting can be changed for COMMIT PREPARED alone. The error hands over
  // to PostgresDatabase::Finish, which waits for the standbys.
  absl::Status AwaitFinish() override {
    absl::Status status = query_.Await().status;
    if (ignores_standbys_)
      status.Update(absl::UnavailableError("not replicated"));
    return status;
  }

  absl::Status CommitWithDecision(const TxnId& id,
                                  const std::string& parts) override {
    const QueryReply reply = query_.Run(absl::StrCat(
        "INSERT INTO ", settings_.table,
        " (txn, parts) VALUES (CASE WHEN current_setting('trivet.mark', true) "
        "= '",
        mark_, "' THEN ", SqlLiteral(id.ToString()), " END, ",
        SqlLiteral(parts), ") RETURNING ", kMakeDurable, "; COMMIT"));
    if (reply.tag == "COMMIT") return absl::OkStatus();
    const bool insert_failed = reply.tag.empty() && !reply.lost;
    if (insert_failed && reply.sqlstate == "23502")
      return EndedEarly();                             // NULL.
    if (insert_failed && reply.sqlstate == "23505") {  // A duplicate key.
      return absl::AbortedError(
          "the commit took so long that recovery aborted it");
    }
    return ErrorOf(reply);
  }

 private:
  static absl::Status ErrorOf(const QueryReply& reply) {
    if (reply.lost) return reply.status;
    return absl::AbortedError(absl::StrCat(reply.status.message(),
                                           " (SQLSTATE ", reply.sqlstate, ")"));
  }

  const PostgresBranchSettings& settings_;
  const std::string mark_;
  PostgresQuery query_;
  TxnId id_;
  bool ignores_standbys_ = false;
};

}  // namespace

std::string PostgresBranchSettings::FinishSql(const TxnId& id,
                                              Decision decision) const {
  return absl::StrCat(decision == Decision::kCommit ? "COMMIT" : "ROLLBACK",
                      " PREPARED ", SqlLiteral(gid_prefix + id.ToString()));
}

absl::StatusOr<std::unique_ptr<DatabaseBranch>> BeginPostgresBranch(
    PGconn* connection, const PostgresBranchSettings& settings, bool adopt) {
  const uint64_t mark = RandomSeed();
  // With jitter, one side of a deadlock gives up first and the other succeeds.
  const std::string begin =
      adopt ? ""
            : absl::StrCat(
                  "BEGIN; SET LOCAL lock_timeout = ", 4500 + mark % 1000,
                  "; SET LOCAL idle_in_transaction_session_timeout = 60000; ");
  PostgresQuery query(connection, settings.timeout);
  const QueryReply reply =
      query.Run(absl::StrCat(begin, "SET LOCAL trivet.mark = '", mark, "'"));
  if (reply.status.ok()) {
    return std::make_unique<PostgresBranch>(connection, settings,
                                            absl::StrCat(mark));
  }
  if (!adopt) query.Rollback();
  return reply.status;
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet
