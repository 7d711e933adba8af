// SPDX-License-Identifier: Apache-2.0
//
// The adapters that users copy from the manual and from the examples, under the
// conformance suites. Examples 17 and 19 run the suites themselves.

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "examples/03_transfer_money/account.h"
#include "examples/05_own_transport/stock.h"
#include "examples/10_three_processes/account_sql.h"
#include "examples/20_roles_on_storage/map_store.h"
#include "first_request.h"
#include "gtest/gtest.h"
#include "tests/guides/account.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/testing/conformance/gtest.h"
#include "trivet/testing/conformance/key_value_store_suite.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/txn/resource.h"

namespace trivet::templates_test {
namespace {

// An account that starts with kRoom units. A work is the amount to add.
class AccountSubject : public testing::ResourceSubject {
 public:
  explicit AccountSubject(int64_t unit) : unit_(unit) {}

  testing::Pace pace() const override { return pace_; }
  std::string NewWork() override { return Add(-1); }
  int CountDone() override {
    return kRoom - static_cast<int>(ReadBalance() / unit_);
  }
  std::string refused_work() override { return Add(-kRoom - 1); }
  std::pair<std::string, std::string> NewDependentWorkPair() override {
    return {Add(1), Add(-kRoom - 1)};
  }

 private:
  virtual int64_t ReadBalance() = 0;
  std::string Add(int units) const { return absl::StrCat(units * unit_); }

  const int64_t unit_;
  const testing::Pace pace_;
};

// `Account` starts with 100.
template <typename Account>
class InMemory final : public AccountSubject {
 public:
  explicit InMemory(std::unique_ptr<Account> account)
      : AccountSubject(10), account_(std::move(account)) {}
  Resource* resource() override { return account_.get(); }

 private:
  int64_t ReadBalance() override { return account_->balance(); }

  const std::unique_ptr<Account> account_;
};

TRIVET_TEST_CONFORMANCE(ManualAccount, ResourceSuite, [] {
  return std::make_unique<InMemory<Account>>(std::make_unique<Account>());
});
TRIVET_TEST_CONFORMANCE(TransferMoney, ResourceSuite, [] {
  return std::make_unique<InMemory<::Account>>(
      std::make_unique<::Account>("alice", 100));
});

class OnSqlite final : public AccountSubject {
 public:
  using Open = std::unique_ptr<SqliteResource> (*)(const std::string& path);

  OnSqlite(Open open, int64_t unit) : AccountSubject(unit), open_(open) {}

  Resource* resource() override { return primary_.get(); }
  Resource* standby_resource() override { return standby_.get(); }
  bool Restart() override {
    primary_ = nullptr;
    primary_ = open_(folder_.Sub("db"));
    return true;
  }

 private:
  int64_t ReadBalance() override {
    int64_t balance = 0;
    const absl::Status read = primary_->Transact([&](SqlSession& sql) {
      // The balance, what is held, and what is due.
      const auto row = sql.RunForOneRow("SELECT * FROM account").value();
      balance = row[0].number().value();
      EXPECT_EQ(row[1].text + " " + row[2].text, "0 0");
    });
    EXPECT_EQ(read, absl::OkStatus());
    return balance;
  }

  const Open open_;
  const TempDir folder_{WhereSyncsAreCheap()};
  std::unique_ptr<SqliteResource> primary_ = open_(folder_.Sub("db"));
  const std::unique_ptr<SqliteResource> standby_ = open_(folder_.Sub("db"));
};

std::unique_ptr<SqliteResource> OpenOfThreeProcesses(const std::string& path) {
  return SqliteResource::Open(path, AccountOptions(/*create=*/true)).value();
}

TRIVET_TEST_CONFORMANCE(FirstRequest, ResourceSuite, [] {
  return std::make_unique<OnSqlite>(OpenAccount, 10);
});
TRIVET_TEST_CONFORMANCE(ThreeProcesses, ResourceSuite, [] {
  return std::make_unique<OnSqlite>(OpenOfThreeProcesses, 10000);
});

class StockSubject final : public testing::ResourceSubject {
 public:
  Resource* resource() override { return &stock_; }
  testing::Pace pace() const override { return pace_; }
  std::string NewWork() override { return "1"; }
  int CountDone() override { return kRoom - stock_.left(); }
  std::string refused_work() override { return absl::StrCat(kRoom + 1); }

 private:
  const testing::Pace pace_;
  Stock stock_{"warehouse", kRoom};
};

TRIVET_TEST_CONFORMANCE(Stock, ResourceSuite,
                        [] { return std::make_unique<StockSubject>(); });

class MapSubject final : public testing::KeyValueStoreSubject {
 public:
  embed::KeyValueStore* store() override { return &store_; }
  bool Stop(End how) override { return how == End::kClose; }
  absl::Status Start() override { return absl::OkStatus(); }

 private:
  MapStore store_;
};

TRIVET_TEST_CONFORMANCE(MapStore, KeyValueStoreSuite,
                        [] { return std::make_unique<MapSubject>(); });

}  // namespace
}  // namespace trivet::templates_test
