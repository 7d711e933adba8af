// SPDX-License-Identifier: Apache-2.0
//
// Cases that the example's shop cannot produce, such as two payments in one
// transaction. Run this program through the example's rig.py.

#include <libpq-fe.h>

#include <cstdlib>
#include <map>
#include <string>
#include <tuple>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "payments.h"
#include "pool.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/databases.h"

namespace trivet::split_test {
namespace {

std::string Setting(const char* name) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment.
  const char* const value = std::getenv(name);
  if (value == nullptr) std::abort();
  return value;
}

struct SplitPaymentTest : ::testing::Test {
  void SetUp() override { ASSERT_TRUE(pool.Run("TRUNCATE payment").ok()); }

  absl::Status Buy(Payments* for_gifts, const std::string& card) {
    const auto db = PostgresDatabase::Open({url}).value();
    ResourceDatabase cards("cards", &first, absl::Minutes(1));
    ResourceDatabase gifts("gifts", for_gifts, absl::Minutes(1));
    Databases all({db.get(), &cards, &gifts}, {absl::InfiniteDuration()});
    const auto source = pool.AsSource(db.get());
    const auto buy = [&](PGconn*, DatabaseTransaction* txn) {
      absl::Status added = gifts.Add(Payments::Work("1", "gift", 300), txn);
      if (!added.ok()) return added;
      return cards.Add(Payments::Work("1", card, 700), txn);
    };
    return RunTransaction(&all, std::tie(source), absl::Minutes(1), buy);
  }

  Rows States() {
    return pool.Run("SELECT state FROM payment ORDER BY state").value();
  }

  const std::string url = Setting("SHOP_DATABASE");
  Pool pool{url};
  Payments first{url, Setting("SHOP_API"), ThreadExecutor::Create({2}).value()};
  Payments second{url, Setting("SHOP_API"),
                  ThreadExecutor::Create({2}).value()};
};

TEST_F(SplitPaymentTest, BothPaymentsAreCaptured) {
  EXPECT_EQ(Buy(&second, "alice"), absl::OkStatus());
  EXPECT_EQ(States(), (Rows{Row{"captured"}, Row{"captured"}}));
}

TEST_F(SplitPaymentTest, ADeclineVoidsTheOtherPayment) {
  EXPECT_TRUE(absl::IsFailedPrecondition(Buy(&second, "stolen")));
  EXPECT_EQ(States(), (Rows{Row{"declined"}, Row{"voided"}}));
}

TEST_F(SplitPaymentTest, OnePaymentsUnderTwoNamesIsRefused) {
  EXPECT_TRUE(absl::IsFailedPrecondition(Buy(&first, "alice")));
  EXPECT_EQ(States(), Rows());
}

// The test's server listens only on a Unix socket, which has no such timers. So
// this test reads the settings that libpq would apply to TCP.
TEST(PoolTest, AConnectionNoticesADeadServerWithinSeconds) {
  PGconn* const connection = Connect(Setting("SHOP_DATABASE"));
  PQconninfoOption* const options = PQconninfo(connection);
  std::map<std::string, std::string> settings;
  for (const PQconninfoOption* at = options; at->keyword != nullptr; ++at) {
    if (at->val != nullptr) settings[at->keyword] = at->val;
  }
  EXPECT_EQ(settings["keepalives_idle"], "5");
  EXPECT_EQ(settings["keepalives_interval"], "1");
  EXPECT_EQ(settings["tcp_user_timeout"], "5000");
  PQconninfoFree(options);
  PQfinish(connection);
}

}  // namespace
}  // namespace trivet::split_test
