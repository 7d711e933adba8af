// SPDX-License-Identifier: Apache-2.0
//
// SqliteFile: a test's own connection to a SQLite database.

#ifndef TRIVET_TESTS_SUPPORT_SQLITE_FILE_H_
#define TRIVET_TESTS_SUPPORT_SQLITE_FILE_H_

#include <sqlite3.h>

#include <string>

#include "gtest/gtest.h"

namespace trivet {

class SqliteFile {
 public:
  explicit SqliteFile(const std::string& path) {
    EXPECT_EQ(sqlite3_open(path.c_str(), &db_), SQLITE_OK);
    sqlite3_busy_timeout(db_, 60'000);
  }
  ~SqliteFile() { sqlite3_close(db_); }
  SqliteFile(const SqliteFile&) = delete;
  SqliteFile& operator=(const SqliteFile&) = delete;

  sqlite3* get() const { return db_; }

  // Returns the first column of the last row, "" without one, or the error.
  std::string Run(const std::string& sql) const {
    std::string value;
    const auto keep = [](void* to, int, char** values, char**) {
      *static_cast<std::string*>(to) =
          values[0] == nullptr ? "NULL" : values[0];
      return 0;
    };
    const int code = sqlite3_exec(db_, sql.c_str(), keep, &value, nullptr);
    return code == SQLITE_OK ? value : sqlite3_errmsg(db_);
  }

 private:
  sqlite3* db_ = nullptr;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_SQLITE_FILE_H_
