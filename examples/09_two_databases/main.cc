// SPDX-License-Identifier: Apache-2.0
//
// Moves money from one PostgreSQL server to another, atomically and at most
// once. It retries for 15 s, which outlasts the row locks of a crashed process.

#include <postgres_ext.h>

#include <chrono>
#include <future>
#include <iostream>
#include <memory>
#include <random>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "trivet/databases.h"

namespace {

using Clock = std::chrono::steady_clock;
using Connection = std::unique_ptr<PGconn, void (*)(PGconn*)>;

struct Request {
  const char* amount;
  const char* from;
  const char* to;
  Clock::time_point deadline;
  std::future<void> cancelled;
};

// [exec]
// Gives a statement's error the code that CommitOrError would give it.
absl::Status Exec(PGconn* db, const char* sql, const char* value) {
  const std::unique_ptr<PGresult, void (*)(PGresult*)> result(
      PQexecParams(db, sql, 1, nullptr, &value, nullptr, nullptr, 0), PQclear);
  const ExecStatusType kind = PQresultStatus(result.get());
  if (kind == PGRES_COMMAND_OK || kind == PGRES_TUPLES_OK)
    return absl::OkStatus();
  const char* const field = PQresultErrorField(result.get(), PG_DIAG_SQLSTATE);
  const std::string code = field == nullptr ? "" : field;
  const std::string group = code.substr(0, 2);
  const bool is_conflict = group == "40" || code == "55P03";
  const bool is_outage = PQstatus(db) != CONNECTION_OK || group == "08" ||
                         group == "53" || group == "57" ||
                         code == "25006";  // Read-only, as after a switch-over.
  if (is_conflict || is_outage) return absl::AbortedError(PQerrorMessage(db));
  return absl::FailedPreconditionError(PQerrorMessage(db));
}
// [/exec]

// Returns false at the deadline, or if the request is cancelled. The time is
// random, so that two conflicting transactions do not meet again.
bool Pause(const Request& request) {
  if (Clock::now() >= request.deadline) return false;
  const std::chrono::milliseconds time(50 + std::random_device()() % 200);
  return request.cancelled.wait_for(time) == std::future_status::timeout;
}

// A retry after kUnknown could move the money twice, so this asks first.
absl::Status AwaitOutcome(trivet::Databases& all, const trivet::TxnId& id,
                          const Request& request, absl::Status unknown) {
  while (Pause(request)) {
    const auto decision = all.OutcomeOf(id);
    if (absl::IsUnauthenticated(decision.status())) continue;  // A rotation.
    if (!decision.ok()) break;
    if (*decision == trivet::Decision::kCommit) return absl::OkStatus();
    if (*decision == trivet::Decision::kAbort)
      return absl::AbortedError("the commit was interrupted and rolled back");
  }
  return unknown;
}

absl::Status TryOnce(trivet::Databases& all, trivet::PostgresDatabase& east_db,
                     trivet::PostgresDatabase& west_db,
                     const Request& request) {
  // A service takes these from a pool. Unless the try commits or is refused, it
  // must close them, because they may lead to a former primary.
  const Connection from(PQconnectdb(request.from), PQfinish);
  const Connection to(PQconnectdb(request.to), PQfinish);
  PGconn* const east = from.get();
  PGconn* const west = to.get();
  const char* const amount = request.amount;

  // [readme]
  trivet::DatabaseTransaction txn(&all);
  absl::Status s = txn.BeginAll({east_db.On(east), west_db.On(west)});
  if (s.ok()) s = Exec(east, "UPDATE account SET money = money - $1", amount);
  if (s.ok()) s = Exec(west, "UPDATE account SET money = money + $1", amount);
  if (!s.ok()) return s;  // Rolls back both.
  s = txn.CommitOrError();
  // [/readme]
  return absl::IsUnknown(s) ? AwaitOutcome(all, txn.id(), request, s) : s;
}

bool MayRetry(const absl::Status& status) {
  return absl::IsAborted(status) || absl::IsUnavailable(status);
}

absl::Status Move(const Request& request) {
  // A service does this once. `all` finishes what crashed processes have left.
  // OpenLazily does not connect, so the loop also retries an outage at the
  // start.
  const auto east_db = trivet::PostgresDatabase::OpenLazily({request.from});
  if (!east_db.ok()) return east_db.status();
  const auto west_db = trivet::PostgresDatabase::OpenLazily({request.to});
  if (!west_db.ok()) return west_db.status();
  trivet::Databases all({east_db->get(), west_db->get()});

  while (true) {
    absl::Status status = TryOnce(all, **east_db, **west_db, request);
    if (!MayRetry(status) || !Pause(request)) return status;
  }
}

// Returns the exit status.
int Report(const absl::Status& moved) {
  if (moved.ok()) {
    std::cout << "commit\n";
    return 0;
  }
  if (absl::IsDataLoss(moved)) {
    std::cout << "commit, but needs repair: " << moved.message() << "\n";
    return 3;
  }
  if (absl::IsUnknown(moved)) {
    std::cout << "unknown: " << moved.message() << "\n";
    return 2;
  }
  std::cout << (MayRetry(moved) ? "try later: " : "refused: ")
            << moved.message() << "\n";
  return 1;
}

}  // namespace

int main(int argc, char** argv) {
  int seconds = 15;
  if (argc != 4 && (argc != 5 || !absl::SimpleAtoi(argv[4], &seconds))) {
    return Report(absl::InvalidArgumentError(
        "expected AMOUNT FROM-URL TO-URL [SECONDS]"));
  }
  std::promise<void> cancel;  // A service sets it when it shuts down.
  return Report(Move({argv[1], argv[2], argv[3],
                      Clock::now() + std::chrono::seconds(seconds),
                      cancel.get_future()}));
}
