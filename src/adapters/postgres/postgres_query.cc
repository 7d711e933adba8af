// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/postgres_query.h"

#include <libpq-fe.h>
#include <postgres_ext.h>
#include <sys/poll.h>
#include <sys/socket.h>

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/adapters/postgres/postgres_waits.h"
#include "src/internal/status.h"
#include "src/io/poll_loop.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// A DO block cannot return a value, so it stores the value of the expression $1
// in the setting $0. After an error, it stores '!' and the message.
constexpr char kTryExpression[] = R"sql(
BEGIN
  PERFORM pg_catalog.set_config($0, ($1)::text, true);
EXCEPTION WHEN OTHERS THEN
  PERFORM pg_catalog.set_config($0, '!' || SQLERRM, true);
END;)sql";

void AddResult(PGresult* result, QueryReply* reply) {
  const ExecStatusType kind = PQresultStatus(result);
  if (kind != PGRES_COMMAND_OK && kind != PGRES_TUPLES_OK) {
    // A FATAL error ends the session, perhaps after the commit, so the outcome
    // is unknown. The same applies to libpq's own errors, which have no
    // severity.
    const char* const severity =
        PQresultErrorField(result, PG_DIAG_SEVERITY_NONLOCALIZED);
    if (severity == nullptr || std::string_view(severity) != "ERROR")
      reply->lost = true;
    if (severity == nullptr || !reply->status.ok()) return;
    reply->status = Unmarked(StatusOf(result));
    reply->sqlstate = SqlStateOf(result);
    return;
  }
  reply->tag = PQcmdStatus(result);
  for (int row = 0; row < PQntuples(result); ++row) {
    std::vector<std::string>& values = reply->rows.emplace_back();
    for (int column = 0; column < PQnfields(result); ++column) {
      values.emplace_back(
          PQgetvalue(result, row, column),
          static_cast<size_t>(PQgetlength(result, row, column)));
    }
  }
}

// Returns libpq's default notice receiver, which calls the connection's notice
// processor. It needs no argument, so it can be restored.
PQnoticeReceiver DefaultReceiver() {
  static const PQnoticeReceiver receiver = [] {
    // The connection string is malformed, so libpq contacts no server.
    PGconn* const unused = PQconnectStart("=");
    const PQnoticeReceiver found =
        PQsetNoticeReceiver(unused, nullptr, nullptr);
    PQfinish(unused);
    return found;
  }();
  return receiver;
}

void AddNotice(void* reply, const PGresult* notice) {
  if (IsCancelledStandbyWait(notice))
    static_cast<QueryReply*>(reply)->unreplicated = true;
  DefaultReceiver()(nullptr, notice);
}

}  // namespace

std::string BeginDurableSql(absl::Duration answer_timeout, IfFrozen if_frozen) {
  return absl::StrCat("BEGIN ISOLATION LEVEL READ COMMITTED",
                      if_frozen == IfFrozen::kWrite ? ", READ WRITE; " : "; ",
                      LimitLockWaitsSql(answer_timeout),
                      "SET LOCAL client_min_messages = warning; SELECT ",
                      MakeDurableSql(), "; ");
}

void PostgresQuery::Send(const std::string& sql) {
  deadline_ = PollLoop::Now() + timeout_;
  sent_ = PQsendQuery(connection_, sql.c_str()) != 0;
}

void PostgresQuery::SendAfterCommit(const std::string& sql) {
  deadline_ = PollLoop::Now() + timeout_;
  sent_ = PQenterPipelineMode(connection_) != 0;
  for (const char* const statement : {"COMMIT", sql.c_str()}) {
    sent_ = sent_ && PQsendQueryParams(connection_, statement, 0, nullptr,
                                       nullptr, nullptr, nullptr, 0) != 0;
  }
  sent_ = sent_ && PQpipelineSync(connection_) != 0;
}

QueryReply PostgresQuery::AwaitAfterCommit() {
  QueryReply reply = Await();
  if (reply.status.ok()) reply = Await();
  if (reply.lost || !AwaitPipelineSync() ||
      PQexitPipelineMode(connection_) == 0)
    HangUp();
  return reply;
}

QueryReply PostgresQuery::RunWith(
    absl::FunctionRef<int(PGconn*)> send,
    absl::FunctionRef<void(const PGresult*)> read) {
  sent_ = send(connection_) != 0;
  return AwaitWith(read);
}

QueryReply PostgresQuery::AwaitWith(
    absl::FunctionRef<void(const PGresult*)> read) {
  deadline_ = PollLoop::Now() + timeout_;
  read_ = &read;
  QueryReply reply = Await();
  read_ = nullptr;
  return reply;
}

QueryReply PostgresQuery::AwaitAllRows() {
  keeps_all_rows_ = true;
  QueryReply reply = Await();
  keeps_all_rows_ = false;
  return reply;
}

std::vector<QueryReply> PostgresQuery::RunEach(
    const std::vector<std::string>& statements, bool may_pipeline) {
  const bool is_pipeline = may_pipeline && statements.size() > 1 &&
                           PQenterPipelineMode(connection_) != 0;
  sent_ = is_pipeline;
  for (const std::string& sql : statements) {
    sent_ = sent_ &&
            PQsendQueryParams(connection_, sql.c_str(), 0, nullptr, nullptr,
                              nullptr, nullptr, 0) != 0 &&
            PQpipelineSync(connection_) != 0;
  }
  std::vector<QueryReply> replies;
  for (const std::string& sql : statements) {
    deadline_ = PollLoop::Now() + timeout_;
    QueryReply& reply = replies.emplace_back(is_pipeline ? Await() : Run(sql));
    if (is_pipeline && !reply.lost && !AwaitPipelineSync()) {
      reply.lost = true;
      reply.status =
          absl::UnavailableError("the connection broke inside a pipeline");
    }
    if (reply.lost) return replies;
  }
  if (is_pipeline) PQexitPipelineMode(connection_);
  return replies;
}

bool PostgresQuery::AwaitPipelineSync() {
  if (!AwaitResult()) return false;
  const PostgresResult result(PQgetResult(connection_));
  return PQresultStatus(result.get()) == PGRES_PIPELINE_SYNC;
}

// Returns false at the deadline.
bool PostgresQuery::AwaitResult() {
  while (PQisBusy(connection_) != 0) {
    PollLoop::Wait wait{PQsocket(connection_), POLLIN, deadline_};
    if (PQflush(connection_) > 0) wait.events |= POLLOUT;
    if (!PollLoop::Block(wait)) return false;
    if (PQconsumeInput(connection_) == 0) break;
  }
  return true;
}

void PostgresQuery::ReadResults(QueryReply* reply) {
  while (sent_) {
    if (!AwaitResult()) {
      shutdown(PQsocket(connection_), SHUT_RDWR);
      reply->lost = reply->timed_out = true;
      reply->status.Update(absl::UnavailableError(
          "no answer for " + absl::FormatDuration(timeout_)));
    }
    const PostgresResult result(PQgetResult(connection_));
    if (result.get() == nullptr) break;
    const bool has_columns = PQresultStatus(result.get()) == PGRES_TUPLES_OK;
    if (has_columns && !keeps_all_rows_) reply->rows.clear();
    if (has_columns && read_ != nullptr) {
      (*read_)(result.get());
    } else {
      AddResult(result.get(), reply);
    }
  }
}

QueryReply PostgresQuery::Await() {
  QueryReply reply;
  reply.lost = !sent_;
  const bool listens = SeesWarnings();
  if (listens) PQsetNoticeReceiver(connection_, AddNotice, &reply);
  ReadResults(&reply);
  if (listens) PQsetNoticeReceiver(connection_, DefaultReceiver(), nullptr);
  if (reply.lost || PQstatus(connection_) != CONNECTION_OK) {
    reply.lost = true;
    reply.status.Update(ConnectError(connection_));
    reply.status = absl::UnavailableError(reply.status.message());
  }
  if (reply.unreplicated)
    reply.status.Update(absl::UnavailableError(kNotReplicated));
  return reply;
}

bool PostgresQuery::SeesWarnings() const {
  const PQnoticeReceiver current =
      PQsetNoticeReceiver(connection_, nullptr, nullptr);
  return current != nullptr && current == DefaultReceiver();
}

void PostgresQuery::Rollback() {
  const PGTransactionStatusType state = PQtransactionStatus(connection_);
  if (state == PQTRANS_INTRANS || state == PQTRANS_INERROR) Run("ROLLBACK");
  // The caller has left a statement running, so only closing the socket can end
  // the transaction.
  if (state == PQTRANS_ACTIVE) HangUp();
}

void PostgresQuery::HangUp() {
  shutdown(PQsocket(connection_), SHUT_RDWR);
  // A pool checks PQstatus, which reports the failure only after libpq has read
  // to the end of the input.
  while (PQconsumeInput(connection_) != 0) {
  }
}

std::string TryEachSql(const std::vector<const char*>& expressions) {
  std::string tries;
  std::string columns;
  for (size_t i = 0; i < expressions.size(); ++i) {
    const std::string setting = absl::StrCat("'trivet.tried_", i, "'");
    absl::SubstituteAndAppend(&tries, kTryExpression, setting, expressions[i]);
    absl::StrAppend(&columns, i == 0 ? "" : ", ", "pg_catalog.current_setting(",
                    setting, ")");
  }
  return absl::StrCat("DO $do$ BEGIN", tries, " END $do$; SELECT ", columns);
}

absl::StatusOr<std::string> TriedValue(const QueryReply& reply, size_t column) {
  if (!reply.status.ok()) return reply.status;
  std::string value = reply.Value(column);
  if (!absl::StartsWith(value, "!")) return value;
  return absl::UnimplementedError(value.substr(1));
}

std::string SqlLiteral(std::string_view text) {
  std::string literal = "E'";
  for (const char byte : text) {
    const auto code = static_cast<unsigned char>(byte);
    if (absl::ascii_isprint(code) && byte != '\'' && byte != '\\') {
      literal += byte;
    } else {
      absl::StrAppend(&literal, "\\x", absl::Hex(code, absl::kZeroPad2));
    }
  }
  return literal + "'";
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
