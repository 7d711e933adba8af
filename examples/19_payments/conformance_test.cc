// SPDX-License-Identifier: Apache-2.0
//
// Checks Payments with trivet's ResourceSuite. It empties the table `payment`,
// so run it only with temporary servers: python3 rig.py build/conformance_test

#include <libpq-fe.h>

#include <memory>
#include <string>

#include "gtest/gtest.h"
#include "payments.h"
#include "pool.h"
#include "provider.h"
#include "setting.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/testing/conformance/gtest.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/txn/resource.h"

namespace {

class PaymentsSubject : public trivet::testing::ResourceSubject {
 public:
  PaymentsSubject() {
    Run("TRUNCATE payment");
    Run("SET client_min_messages = warning");
    Run("DROP SEQUENCE IF EXISTS writes CASCADE");
    Open();
  }

  trivet::Resource* resource() override { return payments_.get(); }
  trivet::testing::Pace pace() const override { return pace_; }

  // The mock's limit for a card is kRoom payments of this amount.
  std::string NewWork() override {
    return Payments::Work(std::to_string(++orders_), card_, 1000);
  }
  std::string refused_work() override {
    return Payments::Work("1", "stolen", 1000);
  }

  int CountDone() override {
    Pool pool(database_url_);
    const Provider provider(api_url_, &pool);
    int captured = 0;
    for (const Row& row :
         Run("SELECT id FROM payment WHERE id <> '' AND state <> 'declined'")) {
      if (provider.Read(row[0]).value().state == "captured") ++captured;
    }
    return captured;
  }

  bool Restart() override {
    payments_.reset();
    Open();
    return true;
  }

  bool HoldUpStore(bool held) override {
    Run(held ? "BEGIN" : "COMMIT");
    if (held) Run("LOCK TABLE payment");
    return true;
  }

  // A sequence is not rolled back, so this check fails only once.
  bool FailNextCommitOfStore() override {
    Run("CREATE SEQUENCE writes");
    Run("ALTER TABLE payment ADD CHECK (nextval('writes') > 1) NOT VALID");
    return true;
  }

 private:
  void Open() {
    payments_ = std::make_unique<Payments>(
        database_url_, api_url_, trivet::ThreadExecutor::Create({4}).value());
    EXPECT_TRUE(payments_->JoinDatabases("resource.cards").ok());
  }

  Rows Run(const char* sql) { return Query(connection_.get(), sql).value(); }

  const std::string database_url_ = Setting("SHOP_DATABASE");
  const std::string api_url_ = Setting("SHOP_API");
  const std::unique_ptr<PGconn, decltype(&PQfinish)> connection_ = {
      PQconnectdb(database_url_.c_str()), PQfinish};
  const std::string card_ = Run("SELECT gen_random_uuid()").at(0).at(0);
  const trivet::testing::Pace pace_;
  int orders_ = 0;
  std::unique_ptr<Payments> payments_;
};

TRIVET_TEST_CONFORMANCE(Payments, ResourceSuite,
                        [] { return std::make_unique<PaymentsSubject>(); },
                        {{"AReservationCausesNoRefusal",
                          "the provider declines a card whose limit is held, "
                          "and does not say so; that refusal is not stored"}});

}  // namespace
