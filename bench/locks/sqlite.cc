// SPDX-License-Identifier: Apache-2.0

#include <sqlite3.h>

#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/clock.h"
#include "bench/locks/stores.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/sqlite/sqlite_lock_backend.h"

namespace trivet {
namespace bench {
namespace {

// A lock's row is read and written to take it, which is on disk before it goes
// on, and to give it back, which need not be: as with ours. All of those in
// flight are one transaction.
class Sqlite3 {
 public:
  explicit Sqlite3(const std::string& path) {
    Must(sqlite3_open(path.c_str(), &database_));
    Do("PRAGMA journal_mode = WAL");
    Do("CREATE TABLE lease (lock BLOB PRIMARY KEY, token INTEGER, holder BLOB, "
       "until INTEGER)");
    Prepare("SELECT token, holder, until FROM lease WHERE lock = ?1", &read_);
    Prepare("REPLACE INTO lease VALUES (?1, ?2, ?3, ?4)", &write_);
  }
  ~Sqlite3() {
    sqlite3_finalize(read_);
    sqlite3_finalize(write_);
    sqlite3_close(database_);
  }
  Sqlite3(const Sqlite3&) = delete;
  Sqlite3& operator=(const Sqlite3&) = delete;

  void AcquireAndRelease(int in_flight, int times) {
    for (int done = 0; done < times; done += in_flight) {
      Do("PRAGMA synchronous = FULL");
      Write(in_flight, "me");
      Do("PRAGMA synchronous = NORMAL");
      Write(in_flight, "");
    }
  }

 private:
  void Write(int locks, const std::string& holder) {
    Do("BEGIN IMMEDIATE");
    for (int i = 0; i < locks; ++i) Write(LockName(i), holder);
    Do("COMMIT");
  }

  void Write(const std::string& lock, const std::string& holder) {
    Bind(read_, 1, lock);
    const bool found = sqlite3_step(read_) == SQLITE_ROW;
    const int64_t token = found ? sqlite3_column_int64(read_, 0) : 0;
    if (found && !holder.empty() && sqlite3_column_bytes(read_, 1) > 0) {
      std::cerr << "cannot measure: " << lock << " is taken\n";
      std::exit(1);
    }
    Must(sqlite3_reset(read_));
    Bind(write_, 1, lock);
    Must(sqlite3_bind_int64(write_, 2, token + 1));
    Bind(write_, 3, holder);
    Must(sqlite3_bind_int64(write_, 4, absl::GetCurrentTimeNanos()));
    Must(sqlite3_step(write_) == SQLITE_DONE ? SQLITE_OK : SQLITE_ERROR);
    Must(sqlite3_reset(write_));
  }

  void Prepare(const char* text, sqlite3_stmt** statement) {
    Must(sqlite3_prepare_v2(database_, text, -1, statement, nullptr));
  }

  void Bind(sqlite3_stmt* statement, int column, const std::string& bytes) {
    Must(sqlite3_bind_blob(statement, column, bytes.data(),
                           static_cast<int>(bytes.size()), SQLITE_TRANSIENT));
  }

  void Do(const char* text) {
    Must(sqlite3_exec(database_, text, nullptr, nullptr, nullptr));
  }

  void Must(int result) const {
    if (result == SQLITE_OK) return;
    std::cerr << "cannot measure: " << sqlite3_errmsg(database_) << "\n";
    std::exit(1);
  }

  sqlite3* database_ = nullptr;
  sqlite3_stmt* read_ = nullptr;
  sqlite3_stmt* write_ = nullptr;
};

struct Sqlite {
  TempDir folder;
  std::unique_ptr<LockBackend> backend =
      *SqliteLockBackend::Open(folder.Sub("ours.db"));
  Sqlite3 raw{folder.Sub("raw.db")};
};

}  // namespace

std::vector<Contest> SqliteContests() {
  const auto sqlite = std::make_shared<Sqlite>();
  const Contest::Side ours = AcquireAndRelease(sqlite->backend.get());
  const Contest::Side theirs = [sqlite](int in_flight, int times) {
    return TimeOf([&] { sqlite->raw.AcquireAndRelease(in_flight, times); });
  };
  // A sync is slower until the write-ahead log has reached its full size. That
  // takes 500 cycles for trivet, but only 250 for the baseline.
  for (const Contest::Side* side : {&ours, &theirs}) (*side)(1, 600);
  const char* const rival =
      "sqlite3, its row read and written, the first synced";
  return {{"SQLite", rival, ours, theirs, 1},
          {"SQLite", rival, ours, theirs, 32}};
}

}  // namespace bench
}  // namespace trivet
