// SPDX-License-Identifier: Apache-2.0
//
// Runs a job in one process at a time. The lock is in ./locks.db; pass a URL
// such as redis://HOST to share it between machines. The job counts its runs in
// ./report.db, behind a fence.
//
//   $ ./run_locked
//   OK

#include <sqlite3.h>

#include <filesystem>
#include <iostream>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/locks.h"

absl::Status Exec(sqlite3* db, const char* sql) {
  return sqlite3_exec(db, sql, nullptr, nullptr, nullptr) == SQLITE_OK
             ? absl::OkStatus()
             : absl::UnavailableError(sqlite3_errmsg(db));
}

// The fence comes before the first read. It refuses a former holder.
absl::Status WriteReport(sqlite3* db, trivet::FencingToken token) {
  absl::Status status = Exec(db, "BEGIN IMMEDIATE");
  if (status.ok()) status = trivet::AdmitInSqlite(db, "report", token);
  if (status.ok()) {
    status = Exec(db,
                  "CREATE TABLE IF NOT EXISTS report (run INTEGER);"
                  "INSERT INTO report SELECT count(*) + 1 FROM report;"
                  "COMMIT");
  }
  if (!status.ok()) Exec(db, "ROLLBACK").IgnoreError();
  return status;
}

absl::Status Run(const std::string& url) {
  const auto locks = trivet::Locks::Open(url);  // sqlite:///..., redis://...
  if (!locks.ok()) return locks.status();
  sqlite3* db = nullptr;
  if (sqlite3_open("report.db", &db) != SQLITE_OK) {
    sqlite3_close(db);
    return absl::UnavailableError("cannot open report.db");
  }
  sqlite3_busy_timeout(db, 30'000);
  absl::Status status = (*locks)->RunLocked(
      "report", absl::Seconds(30), [db](const trivet::HeldLock& held) {
        return held.Finished(WriteReport(db, held.fencing_token()));
      });
  sqlite3_close(db);
  return status;
}

int main(int argc, char** argv) {
  const std::string file = std::filesystem::absolute("locks.db");
  const absl::Status status = Run(argc > 1 ? argv[1] : "sqlite://" + file);
  std::cout << status << "\n";
  return status.ok() ? 0 : 1;
}
