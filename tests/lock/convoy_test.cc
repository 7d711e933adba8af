// SPDX-License-Identifier: Apache-2.0
//
// The waiting readers of one client pass the gate together.

#include <cstddef>
#include <functional>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/lock/support/fate.h"
#include "tests/lock/support/lock_client_fixture.h"
#include "tests/lock/support/slow_link.h"
#include "trivet/lock/lock_client.h"

namespace trivet::convoy_test {
namespace {

constexpr char kLock[] = "doc#shared";
constexpr absl::Duration kRoundTrip = absl::Milliseconds(10);

struct ConvoyTest : LockClientFixture {
  ConvoyTest() { link.round_trip = kRoundTrip; }

  LockClient::Waiting StartReader() {
    return client->LockSharedAsync(kLock, absl::Minutes(5),
                                   [this](absl::StatusOr<Lease> lease) {
                                     if (lease.ok())
                                       readers.push_back(*std::move(lease));
                                   });
  }
  void StartReaders(int count) {
    for (int i = 0; i < count; ++i) StartReader();
  }

  SlowLink link{&executor_, &flaky_};
  std::vector<Lease> readers;
  std::unique_ptr<LockClient> client =
      LockClient::Create(&executor_, &link, "me", {}).value();
};

TEST_F(ConvoyTest, ReadersGetSlotsOfTheirOwnInThreeRoundTrips) {
  StartReaders(32);
  executor_.AdvanceBy(3 * kRoundTrip);
  std::set<int> slots;
  for (const Lease& lease : readers) slots.insert(lease.slot());
  EXPECT_EQ(slots.size(), 32U);
  EXPECT_EQ(flaky_.Count(Op::kAcquire), 33U);
  executor_.AdvanceBy(kRoundTrip);
  EXPECT_TRUE(IsFree(kLock));
}

TEST_F(ConvoyTest, ReadersBeyondTheSlotsWaitForAFreeOne) {
  StartReaders(70);
  executor_.AdvanceBy(absl::Seconds(10));
  EXPECT_EQ(readers.size(), 64U);
  readers.clear();
  executor_.AdvanceBy(absl::Seconds(10));
  EXPECT_EQ(readers.size(), 6U);
}

TEST_F(ConvoyTest, TheOthersGoOnIfTheLeaderIsCancelledAtAnyMoment) {
  for (int delay = 0; delay < 30; delay += 3) {
    LockClient::Waiting leader = StartReader();
    StartReaders(3);
    executor_.AdvanceBy(absl::Milliseconds(delay));
    leader.Cancel();
    executor_.AdvanceBy(absl::Seconds(1));
    EXPECT_EQ(readers.size(), 3U) << delay;
    readers.clear();
    executor_.AdvanceBy(absl::Seconds(1));
  }
}

TEST_F(ConvoyTest, G2_ASlotThatIsGrantedAfterTheGateHasGoneDoesNotCount) {
  StartReaders(2);
  executor_.AdvanceBy(2 * kRoundTrip);
  int slots = 0;
  flaky_.fate = [&](Op op) {
    return op == Op::kAcquire && ++slots == 2 ? Fate::kHoldRequest
                                              : Fate::kAnswer;
  };
  ASSERT_TRUE(
      executor_.RunUntil([&] { return !readers.empty(); }, absl::Seconds(3)));
  readers.clear();
  executor_.AdvanceBy(kRoundTrip);
  const auto other = MakeClient({}, "writer");
  const Lease writer = Take(*other, kLock);
  flaky_.DeliverHeld();
  executor_.AdvanceBy(absl::Seconds(10));
  EXPECT_TRUE(readers.empty());
}

class ConvoyFairnessTest : public ConvoyTest,
                           public ::testing::WithParamInterface<bool> {};
INSTANTIATE_TEST_SUITE_P(WithHints, ConvoyFairnessTest, ::testing::Bool());

TEST_P(ConvoyFairnessTest, AStreamOfReadersDoesNotStarveAWriter) {
  flaky_.hints = GetParam();
  size_t grants = 0;
  std::function<void()> read = [&] {
    client->LockSharedAsync(kLock, absl::Minutes(5),
                            [&](const absl::StatusOr<Lease>& lease) {
                              if (!lease.ok()) return;
                              ++grants;
                              read();
                            });
  };
  for (int i = 0; i < 16; ++i) read();
  executor_.AdvanceBy(absl::Seconds(1));
  EXPECT_GT(grants, 200U);
  const auto other = MakeClient({}, "writer");
  const Locked writer = Start(*other, kLock, absl::Seconds(10));
  executor_.AdvanceBy(absl::Seconds(10));
  const auto& lease = *writer;
  EXPECT_TRUE(lease.has_value() && lease->ok());
  client.reset();
}

}  // namespace
}  // namespace trivet::convoy_test
