// SPDX-License-Identifier: Apache-2.0
//
// Moves money from one PostgreSQL server to another, atomically.

#include <iostream>
#include <memory>

#include "absl/status/status.h"
#include "trivet/databases.h"

using Connection = std::unique_ptr<PGconn, void (*)(PGconn*)>;

absl::Status Exec(const Connection& db, const char* sql, const char* value) {
  PGresult* const result =
      PQexecParams(db.get(), sql, 1, nullptr, &value, nullptr, nullptr, 0);
  const bool ok = PQresultStatus(result) == PGRES_COMMAND_OK;
  PQclear(result);
  return ok ? absl::OkStatus() : absl::AbortedError(PQerrorMessage(db.get()));
}

absl::Status Move(const char* from, const char* to, const char* amount) {
  // A service does this once. `all` finishes what crashed processes have left.
  const auto east_db = trivet::PostgresDatabase::Open({from});
  if (!east_db.ok()) return east_db.status();
  const auto west_db = trivet::PostgresDatabase::Open({to});
  if (!west_db.ok()) return west_db.status();
  trivet::Databases all({east_db->get(), west_db->get()});
  const Connection east(PQconnectdb(from), PQfinish);
  const Connection west(PQconnectdb(to), PQfinish);

  // [readme]
  trivet::DatabaseTransaction txn(&all);
  absl::Status s = (*east_db)->Begin(east.get(), &txn);
  if (s.ok()) s = (*west_db)->Begin(west.get(), &txn);
  if (s.ok()) s = Exec(east, "UPDATE account SET money = money - $1", amount);
  if (s.ok()) s = Exec(west, "UPDATE account SET money = money + $1", amount);
  if (!s.ok()) return s;  // Rolls back both.
  return txn.CommitOrError();
  // [/readme]
}

int main(int argc, char** argv) {
  const absl::Status moved =
      argc == 4 ? Move(argv[2], argv[3], argv[1])
                : absl::InvalidArgumentError("expected AMOUNT FROM-URL TO-URL");
  if (moved.ok()) {
    std::cout << "commit\n";
    return 0;
  }
  const bool may_have_committed = absl::IsUnknown(moved);
  std::cout << (may_have_committed ? "unknown: " : "abort: ") << moved.message()
            << "\n";
  return may_have_committed ? 2 : 1;
}
