// SPDX-License-Identifier: Apache-2.0
//
// Concurrent requests for leases share their round trips to MySQL.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/store_at_url.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace mysql_lease_batch_test {
namespace {

using ::testing::ElementsAre;

constexpr absl::Duration kLongTtl = absl::Hours(1);

class MysqlLeaseBatchTest
    : public ::testing::TestWithParam<MysqlServer::Product> {
 protected:
  MysqlLeaseBatchTest() { EXPECT_GT(TokenOf(client_.Take("first")), 0U); }

  // Keeps the first connection busy, so that the next requests queue up.
  void Hold() {
    proxy_.Hold(/*to_server=*/false, /*to_client=*/true);
    StartAcquire(absl::StrCat("busy", keys_.size()));
  }
  void Resume() { proxy_.Hold(false, false); }

  const LeaseKey& Key(const std::string& lock, const std::string& id) {
    return keys_.emplace_back(LeaseKey{lock, id, "host"});
  }
  Awaiter<Granted> StartAcquire(const std::string& lock,
                                const std::string& id = "own") {
    Awaiter<Granted> answer;
    locks()->Acquire(Key(lock, id), kLongTtl, {}, answer.Done());
    return answer;
  }
  Awaiter<Granted> StartRenew(const std::string& lock) {
    Awaiter<Granted> answer;
    locks()->Renew(Key(lock, "own"), kLongTtl, {}, answer.Done());
    return answer;
  }

  // Starts a request for each of `count` locks at once. Returns their tokens.
  template <typename Start>
  std::vector<uint64_t> Together(int count, Start start) {
    std::deque<Awaiter<Granted>> answers;
    Hold();
    for (int i = 0; i < count; ++i)
      answers.push_back(start(absl::StrCat("lock", i)));
    Resume();
    std::vector<uint64_t> tokens;
    tokens.reserve(answers.size());
    for (Awaiter<Granted>& answer : answers)
      tokens.push_back(TokenOf(answer.Wait()));
    return tokens;
  }

  LockBackend* locks() const { return client_.locks(); }

  const MysqlServer server_{GetParam()};
  const MysqlSession root_{server_};
  TcpProxy proxy_{server_.port()};
  std::deque<LeaseKey> keys_;
  StoreClient client_{server_.Url(proxy_.port()) + "?answer_timeout=1m"};
};
INSTANTIATE_TEST_SUITE_P(On, MysqlLeaseBatchTest, BothProducts(),
                         NameOfProduct);

TEST_P(MysqlLeaseBatchTest, ManyLeasesTakeFewRoundTrips) {
  root_.Must("SET GLOBAL log_output = 'TABLE', GLOBAL general_log = 1");
  const std::vector<uint64_t> tokens =
      Together(500, [&](const auto& lock) { return StartAcquire(lock); });
  EXPECT_EQ(Together(500, [&](const auto& lock) { return StartRenew(lock); }),
            tokens);
  const int round_trips =
      std::stoi(root_.Run("SELECT COUNT(*) FROM mysql.general_log WHERE "
                          "argument LIKE 'SET autocommit = IF%'"));
  EXPECT_GT(round_trips, 0);
  EXPECT_LT(round_trips, 30);
  for (size_t i = 0; i < tokens.size(); i += 49) {
    EXPECT_EQ(root_.Run(absl::StrCat("SELECT token FROM trivet_lease WHERE "
                                     "expires > 0 AND name = 'lock",
                                     i, "'")),
              absl::StrCat(tokens[i]));
  }
}

TEST_P(MysqlLeaseBatchTest, ALoneAcquireTakesOneRoundTripAndSelectsNoLease) {
  ASSERT_GT(TokenOf(StartAcquire("job").Wait()), 0U);
  ASSERT_TRUE(Release(locks(), Key("job", "own")).ok());
  root_.Must("SET GLOBAL log_output = 'TABLE', GLOBAL general_log = 1");
  const uint64_t token = TokenOf(StartAcquire("job").Wait());
  EXPECT_GT(token, 0U);
  EXPECT_FALSE(StartAcquire("job", "other").Wait().value().has_value());
  EXPECT_EQ(TokenOf(StartAcquire("job").Wait()), token);
  root_.Must("SET GLOBAL general_log = 0");
  const auto count = [&](const char* text) {
    return root_.Run(absl::StrCat(
        "SELECT COUNT(*) FROM mysql.general_log WHERE argument LIKE '%", text,
        "%'"));
  };
  EXPECT_EQ(count("UPDATE trivet_lease"), "3");
  EXPECT_EQ(count("SELECT owner"), "0");
}

TEST_P(MysqlLeaseBatchTest, ARefusedAcquireUpdatesAnOutdatedServerRecord) {
  ASSERT_GT(TokenOf(StartAcquire("job").Wait()), 0U);
  root_.Must("UPDATE trivet_lease SET lease_id = '1' WHERE name = ''");
  EXPECT_FALSE(StartAcquire("job", "other").Wait().value().has_value());
  EXPECT_EQ(root_.Run("SELECT COUNT(*) FROM trivet_lease WHERE name = '' AND "
                      "expires < 0"),
            "1");
}

TEST_P(MysqlLeaseBatchTest, EachRequestGetsItsOwnAnswer) {
  const uint64_t token = TokenOf(StartAcquire("slot.2").Wait());
  Hold();
  auto winner = StartAcquire("z", "winner");
  auto loser = StartAcquire("z", "loser");
  auto refused = StartAcquire("slot.2", "other");
  auto repeated = StartAcquire("slot.2");
  Awaiter<absl::StatusOr<std::vector<int>>> found;
  locks()->FindHeld("slot.", 64, {}, found.Done());
  Awaiter<absl::StatusOr<bool>> broken;
  locks()->BreakLease(Key("first", ""), {0, 1}, {}, broken.Done());
  Awaiter<absl::StatusOr<absl::Time>> time;
  locks()->ReadClock(Key("z", ""), {}, time.Done());
  Resume();
  EXPECT_GT(TokenOf(winner.Wait()), 0U);
  EXPECT_EQ(TokenOf(loser.Wait()), 0U);
  EXPECT_EQ(TokenOf(refused.Wait()), 0U);
  EXPECT_EQ(TokenOf(repeated.Wait()), token);
  EXPECT_THAT(found.Wait().value(), ElementsAre(2));
  EXPECT_FALSE(broken.Wait().value());
  EXPECT_GE(time.Wait().value(),
            absl::FromUnixMicros(static_cast<int64_t>(token)));
}

// The first attempt finds no row, so the grant comes from a second one.
TEST_P(MysqlLeaseBatchTest, AReleaseDoesNotOvertakeTheGrantOfANewLock) {
  Hold();
  auto grant = StartAcquire("new");
  Awaiter<absl::StatusOr<bool>> released;
  locks()->Release(Key("new", "own"), {}, released.Done());
  Resume();
  EXPECT_GT(TokenOf(grant.Wait()), 0U);
  EXPECT_TRUE(released.Wait().value());
  EXPECT_FALSE(HolderOf(locks(), "new").value().has_value());
}

TEST_P(MysqlLeaseBatchTest, ALockedRowFailsOnlyItsOwnRequests) {
  const std::vector<uint64_t> tokens =
      Together(3, [&](const auto& lock) { return StartAcquire(lock); });
  root_.Must(
      "BEGIN; SELECT 1 FROM trivet_lease WHERE name = 'lock1' FOR UPDATE");
  Hold();
  auto before = StartAcquire("lock0");
  auto blocked = StartAcquire("lock1");
  auto after = StartAcquire("lock2");
  Resume();
  EXPECT_EQ(TokenOf(before.Wait()), tokens[0]);
  EXPECT_TRUE(
      Says(blocked.Wait().status(), absl::StatusCode::kUnavailable, {"1205"}));
  EXPECT_EQ(TokenOf(after.Wait()), tokens[2]);

  // From now on, that row has a connection of its own.
  proxy_.Forget(/*idle_only=*/false);
  root_.Must("COMMIT");
  EXPECT_EQ(TokenOf(StartRenew("lock1").Wait()), tokens[1]);
  proxy_.Cut();
}

TEST_P(MysqlLeaseBatchTest, ARenewalWaitsForNoOtherRequest) {
  const uint64_t token = TokenOf(StartAcquire("job").Wait());
  proxy_.Forget(/*idle_only=*/false);
  auto stuck = StartAcquire("other");
  EXPECT_EQ(TokenOf(StartRenew("job").Wait()), token);
  EXPECT_FALSE(stuck.IsReady());
  proxy_.Cut();
}

}  // namespace
}  // namespace mysql_lease_batch_test
}  // namespace trivet
