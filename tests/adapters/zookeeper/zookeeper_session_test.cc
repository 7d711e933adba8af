// SPDX-License-Identifier: Apache-2.0
//
// What ZooKeeperLeases tell a holder about its session, and about the time.

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/adapters/zookeeper/zookeeper_leases.h"
#include "tests/adapters/zookeeper/toy_zookeeper.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace zookeeper_session_test {
namespace {

using internal::ZooKeeperLeases;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using Granted = absl::StatusOr<std::optional<LeaseGrant>>;

constexpr absl::Duration kTtl = absl::Seconds(15);
constexpr absl::Duration kGrant = absl::Seconds(30);

class ZooKeeperHolderTest : public ::testing::Test {
 protected:
  ZooKeeperHolderTest() { client_.Prolong(absl::Seconds(40)); }

  void StartAcquire() {
    client_.Do([&](ZooKeeperLeases* leases) {
      leases->Acquire(key_, kTtl,
                      [&](const Granted& grant) { granted_ = grant; });
    });
  }
  void Acquire() {
    StartAcquire();
    client_.AnswerAll();
    ASSERT_EQ(granted_.value().value_or(LeaseGrant()).granted_ttl, kGrant);
  }
  bool Renew() {
    client_.Do([&](ZooKeeperLeases* leases) {
      leases->Renew(key_, kTtl,
                    [&](const Granted& grant) { granted_ = grant; });
    });
    client_.AnswerAll();
    return granted_.value().has_value();
  }
  void Release() {
    absl::StatusOr<bool> released;
    client_.Do([&](ZooKeeperLeases* leases) {
      leases->Release(key_, [&](const auto& result) { released = result; });
    });
    client_.AnswerAll();
    EXPECT_EQ(released.status(), absl::OkStatus());
  }
  void AwaitLoss() {
    client_.Do([&](ZooKeeperLeases* leases) {
      leases->AwaitLoss(key_, [&](const absl::Status& why) {
        losses_.emplace_back(why.message());
      });
    });
  }
  void ShortenSessionTo(absl::Duration life) {
    client_.Prolong(life);
    client_.Do([](ZooKeeperLeases* leases) {
      leases->SessionShortened(absl::UnavailableError("shortened"));
    });
  }
  void Pass(absl::Duration span) {
    now_ = now_ + span;
    keeper_.Pass(span);
    client_.Do([](ZooKeeperLeases*) {});
    client_.AnswerAll();
  }
  absl::StatusOr<absl::Time> ReadClock() {
    absl::StatusOr<absl::Time> time;
    client_.Do([&](ZooKeeperLeases* leases) {
      leases->ReadClock([&](const auto& result) { time = result; });
    });
    return time;
  }

  ToyZooKeeper keeper_;
  MonotonicTime now_ = MonotonicTime::FromOrigin(absl::Hours(1));
  ToyClient client_{&keeper_, &now_};
  const LeaseKey key_ = {"job", "lease", "host"};
  Granted granted_;
  std::vector<std::string> losses_;
};

TEST_F(ZooKeeperHolderTest, AGrantThatOutlastsItsSessionIsRevokedAtOnce) {
  Acquire();
  AwaitLoss();
  ShortenSessionTo(kGrant);
  EXPECT_THAT(losses_, IsEmpty());
  ShortenSessionTo(kGrant - absl::Seconds(1));
  EXPECT_THAT(losses_, ElementsAre("shortened"));
  EXPECT_FALSE(Renew());
}

TEST_F(ZooKeeperHolderTest, ALossBeforeAwaitLossIsReported) {
  Acquire();
  ShortenSessionTo(absl::Seconds(6));
  AwaitLoss();
  EXPECT_THAT(losses_, ElementsAre("shortened"));
}

TEST_F(ZooKeeperHolderTest, ARevokedLeaseKeepsItsEntryUntilItsGrantEnds) {
  Acquire();
  ShortenSessionTo(absl::Seconds(6));
  Release();
  Pass(kGrant - absl::Milliseconds(1));
  EXPECT_EQ(keeper_.Places(), 1U);
  Pass(absl::Milliseconds(1));
  EXPECT_EQ(keeper_.Places(), 0U);
}

TEST_F(ZooKeeperHolderTest, AnEndedSessionIsReportedWithItsCause) {
  Acquire();
  AwaitLoss();
  client_.LoseSession();
  EXPECT_THAT(losses_, ElementsAre(HasSubstr("check the network")));
}

TEST_F(ZooKeeperHolderTest, AReleasedLeaseReportsNoLoss) {
  Acquire();
  AwaitLoss();
  Release();
  client_.LoseSession();
  EXPECT_THAT(losses_, IsEmpty());
}

TEST_F(ZooKeeperHolderTest, TheClockCountsFromTheDateOfAnEntry) {
  EXPECT_TRUE(absl::IsUnimplemented(ReadClock().status()));
  Acquire();
  Pass(absl::Seconds(7));
  EXPECT_EQ(ReadClock().value(), keeper_.time());
}

TEST_F(ZooKeeperHolderTest, TheClockSurvivesALostResponse) {
  Acquire();
  Release();
  keeper_.Pass(absl::Hours(1));  // The server's clock steps.
  StartAcquire();
  client_.LoseConnection(client_.asked());
  Pass(absl::Seconds(7));
  Acquire();
  EXPECT_EQ(ReadClock().value(), keeper_.time());
}

}  // namespace
}  // namespace zookeeper_session_test
}  // namespace trivet
