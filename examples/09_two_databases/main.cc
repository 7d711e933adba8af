// SPDX-License-Identifier: Apache-2.0
//
// Moves money from one PostgreSQL server to another, atomically and once.

#include <iostream>
#include <tuple>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/time/time.h"
#include "trivet/databases.h"

namespace {

using trivet::PostgresDatabase;

// [exec]
absl::Status Exec(PGconn* db, const char* sql, const char* value) {
  PGresult* const rows = PQexecParams(db, sql, 1, {}, &value, {}, {}, 0);
  absl::Status status = PostgresDatabase::StatusOfStatement(db, rows);
  PQclear(rows);
  return status;
}

// A service uses its pool here, and keeps each connection that is reusable.
trivet::ConnectionSource<PGconn> Source(PostgresDatabase* db, const char* url) {
  return {db, [url] { return PQconnectdb(url); },
          [](PGconn* used, bool /*is_reusable*/) { PQfinish(used); }};
}
// [/exec]

absl::Status Move(char** args, absl::Duration timeout) {
  // A service does this once. `all` finishes what crashed processes have left.
  const auto east_db = PostgresDatabase::OpenLazily({args[2]});
  if (!east_db.ok()) return east_db.status();
  const auto west_db = PostgresDatabase::OpenLazily({args[3]});
  if (!west_db.ok()) return west_db.status();
  trivet::Databases all({east_db->get(), west_db->get()});
  const auto from = Source(east_db->get(), args[2]);
  const auto to = Source(west_db->get(), args[3]);
  const char* const sum = args[1];

  // [readme]
  const auto transfer = [&](PGconn* east, PGconn* west) {
    absl::Status s = Exec(east, "UPDATE account SET money = money - $1", sum);
    if (s.ok()) s = Exec(west, "UPDATE account SET money = money + $1", sum);
    return s;  // OK commits both, and an error rolls back both.
  };
  return trivet::RunTransaction(&all, std::tie(from, to), timeout, transfer);
  // [/readme]
}

}  // namespace

int main(int argc, char** argv) {
  int seconds = 15;  // This outlasts the row locks of a crashed process.
  absl::Status moved =
      absl::InvalidArgumentError("expected AMOUNT FROM-URL TO-URL [SECONDS]");
  if (argc == 4 || (argc == 5 && absl::SimpleAtoi(argv[4], &seconds)))
    moved = Move(argv, absl::Seconds(seconds));
  const auto report = [&](const char* verdict, int exit_status) {
    std::cout << verdict << moved.message() << "\n";
    return exit_status;
  };
  if (moved.ok()) return report("commit", 0);
  if (absl::IsDataLoss(moved)) return report("commit, but needs repair: ", 3);
  if (absl::IsUnknown(moved)) return report("unknown: ", 2);
  if (absl::IsDeadlineExceeded(moved)) return report("try later: ", 1);
  return report("refused: ", 1);
}
