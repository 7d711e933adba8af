// SPDX-License-Identifier: Apache-2.0
//
// The contract of Commit, with participants on SQLite.

#include <memory>
#include <string>
#include <utility>

#include "gtest/gtest.h"
#include "tests/parts/roles/account.h"
#include "tests/parts/roles/commit_contract.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/resource.h"

namespace trivet {
namespace commit_contract {
namespace {

class SqliteAccounts final : public Accounts {
 public:
  std::unique_ptr<Resource> Open(const std::string& name,
                                 SqlWork handler) override {
    SqliteResourceOptions options = SqliteAccount();
    options.reserve = std::move(handler);
    return SqliteResource::Open(folder_.Sub(name), std::move(options)).value();
  }

  std::string Read(const std::string& name, const std::string& sql) override {
    return SqliteFile(folder_.Sub(name)).Run(sql);
  }

 private:
  const TempDir folder_{WhereSyncsAreCheap()};
};

INSTANTIATE_TEST_SUITE_P(Sqlite, CommitContractTest,
                         ::testing::ValuesIn(VariantsOf<SqliteAccounts>()));

}  // namespace
}  // namespace commit_contract
}  // namespace trivet
