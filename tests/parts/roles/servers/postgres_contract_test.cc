// SPDX-License-Identifier: Apache-2.0
//
// The contract of Commit, with participants on PostgreSQL.

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/roles/account.h"
#include "tests/parts/roles/commit_contract.h"
#include "tests/servers/postgres_server.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/resource.h"

namespace trivet {
namespace commit_contract {
namespace {

class PostgresAccounts final : public Accounts {
 public:
  PostgresAccounts() {
    for (const std::string name : {"east", "west"}) {
      EXPECT_EQ(Session(server_).Run("CREATE DATABASE " + name), "");
      Session& reader = readers_.try_emplace(name, Url(name)).first->second;
      EXPECT_EQ(reader.Run(kAccountSchema), "");
    }
  }

  std::unique_ptr<Resource> Open(const std::string& name,
                                 SqlWork handler) override {
    const auto work = [change = std::move(handler)](
                          SqlSession& sql, const std::string& payload) {
      AddEntry(sql, payload);
      return change(sql, payload);
    };
    return PostgresResource::Open({Url(name)}, work).value();
  }

  std::string Read(const std::string& name, const std::string& sql) override {
    return readers_.at(name).Run(sql);
  }

 private:
  std::string Url(const std::string& database) const {
    return absl::StrCat("postgres://postgres@127.0.0.1:", server_.port(), "/",
                        database);
  }

  PostgresServer server_{{"max_prepared_transactions=8"}};
  // They stay open, because a new connection would give a commit time to show.
  std::map<std::string, Session> readers_;
};

INSTANTIATE_TEST_SUITE_P(Postgres, CommitContractTest,
                         ::testing::ValuesIn(VariantsOf<PostgresAccounts>()));

}  // namespace
}  // namespace commit_contract
}  // namespace trivet
