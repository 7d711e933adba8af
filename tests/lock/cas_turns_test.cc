// SPDX-License-Identifier: Apache-2.0
//
// CasLockBackend on a store that serves one call at a time, 100 ms away.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/testing/conformance/memory_registers.h"
#include "tests/support/manual_executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace cas_turns_test {
namespace {

constexpr absl::Duration kCallTime = absl::Milliseconds(100);

class OneConnection final : public VersionedStore {
 public:
  explicit OneConnection(ManualExecutor* loop) : loop_(*loop) {}

  bool ServesOneCallAtATime() const override { return true; }
  void Get(std::string key, Done<VersionedValue> done) override {
    Queue([this, key, reply = std::move(done)]() mutable {
      if (is_down) return std::move(reply)(absl::UnavailableError("down"));
      rows_.Get(key, std::move(reply));
    });
  }
  void CompareAndSet(std::string key, uint64_t expected, std::string value,
                     Done<uint64_t> done) override {
    Queue([this, key, expected, value, reply = std::move(done)]() mutable {
      rows_.CompareAndSet(key, expected, value, std::move(reply));
    });
  }

  bool is_down = false;

 private:
  void Queue(absl::AnyInvocable<void() &&> call) {
    free_at_ = std::max(free_at_, loop_.Now()) + kCallTime;
    loop_.PostAt(free_at_, std::move(call));
  }

  ManualExecutor& loop_;
  MonotonicTime free_at_;
  internal::MemoryRegisters rows_;
};

struct CasTurnsTest : ::testing::Test {
  void StartAcquires(size_t count) {
    keys.resize(count);
    for (size_t i = 0; i < count; ++i) {
      keys[i] = {absl::StrCat(i), "id", "owner"};
      backend->Acquire(
          keys[i], absl::Minutes(1), loop.Now(),
          [this](const auto& reply) { replies.push_back(reply.status()); });
    }
  }

  ManualExecutor loop;
  OneConnection store{&loop};
  std::vector<LeaseKey> keys;
  std::vector<absl::Status> replies;
  std::unique_ptr<CasLockBackend> backend =
      std::make_unique<CasLockBackend>(&loop, &store);
};

// Takes and releases new locks, one after the other.
struct Caller {
  void TakeNext() {
    locks->LockAsync(absl::StrCat(++*last_name), absl::Seconds(30),
                     [this](const absl::StatusOr<Lease>& lease) {
                       if (absl::IsCancelled(lease.status())) return;
                       if (lease.ok()) ++*grants;
                       TakeNext();
                     });
  }

  LockClient* locks;
  int* last_name;
  int* grants;
};

// Returns how many locks `count` callers get in two minutes, beside a leader.
int GrantsTo(size_t count) {
  ManualExecutor loop;
  OneConnection store(&loop);
  CasLockBackend backend(&loop, &store);
  int last_name = 0;
  int grants = 0;
  std::vector<Caller> callers(count);
  const auto locks = LockClient::Create(&loop, &backend, "me", {}).value();
  std::optional<Lease> leader;
  locks->LockAsync(
      "leader", absl::Minutes(1),
      [&](absl::StatusOr<Lease> lease) { leader = std::move(lease).value(); });
  loop.AdvanceBy(absl::Seconds(1));
  for (Caller& caller : callers) {
    caller = {locks.get(), &last_name, &grants};
    caller.TakeNext();
  }
  loop.AdvanceBy(absl::Minutes(2));
  EXPECT_TRUE(leader.has_value() && leader->CheckHeld().ok()) << count;
  return grants;
}

// A process that exits waits only while its releases keep completing.
TEST_F(CasTurnsTest, ABurstOfReleasesFreesALockWithEverySecondCall) {
  StartAcquires(50);
  loop.AdvanceBy(absl::Seconds(30));
  size_t freed = 0;
  for (const LeaseKey& key : keys) {
    backend->Release(key, loop.Now(), [&](const absl::StatusOr<bool>& reply) {
      freed += reply.ok() ? 1U : 0U;
    });
  }
  for (size_t call = 1; call <= 2 * keys.size(); ++call) {
    const uint64_t progress = backend->Progress();
    loop.AdvanceBy(kCallTime);
    ASSERT_EQ(freed, call / 2);
    ASSERT_NE(backend->Progress(), progress);
  }
}

TEST_F(CasTurnsTest, TenTimesTheCallersKeepTheRateAndTheLeader) {
  const int few = GrantsTo(4);
  EXPECT_GT(few, 200);  // Each takes five calls, so 240 is the most.
  // A grant that has waited for long needs a renewal before it can be used.
  EXPECT_GT(GrantsTo(40), few * 6 / 10);
  // Now most callers give up before their turn.
  EXPECT_GT(GrantsTo(100), few / 2);
}

TEST_F(CasTurnsTest, ARetryOrAReleaseReplacesAWaitingAcquire) {
  StartAcquires(4);
  bool is_granted = false;
  backend->Acquire(keys[1], absl::Minutes(1), loop.Now(),
                   [&](const auto& reply) {
                     is_granted = reply.ok() && reply->has_value();
                   });
  backend->Release(keys[2], loop.Now(), [](const auto& /*reply*/) {});
  ASSERT_EQ(replies.size(), 2U);
  EXPECT_TRUE(absl::IsUnavailable(replies[0])) << replies[0];
  EXPECT_TRUE(absl::IsUnavailable(replies[1])) << replies[1];

  // An Acquire of a new lock takes three calls, and this Release takes none.
  loop.AdvanceBy(6 * kCallTime);
  EXPECT_TRUE(is_granted);
  EXPECT_EQ(replies.size(), 3U);
  loop.AdvanceBy(3 * kCallTime);
  EXPECT_EQ(replies.size(), 4U);
}

TEST_F(CasTurnsTest, CallersThatGiveUpBeforeTheirTurnCostTheStoreNothing) {
  const auto locks = LockClient::Create(&loop, backend.get(), "me", {}).value();
  StartAcquires(1);
  for (int i = 0; i < 50; ++i) {
    locks
        ->LockAsync(absl::StrCat("lock ", i), absl::Minutes(1),
                    [](const auto& /*lease*/) {})
        .Cancel();
  }
  loop.AdvanceBy(absl::Minutes(1));
  EXPECT_EQ(backend->Progress(), 1U);  // It counts the turns.
}

TEST_F(CasTurnsTest, L4_AReleaseThatWithdrawsARetryUndoesTheFirstAttempt) {
  StartAcquires(1);
  backend->Acquire(keys[0], absl::Minutes(1), loop.Now(),
                   [](const auto& /*reply*/) {});
  backend->Release(keys[0], loop.Now(), [](const auto& /*reply*/) {});
  loop.AdvanceBy(absl::Seconds(1));
  bool is_free = false;
  backend->Inspect(keys[0], loop.Now(), [&](const auto& holder) {
    is_free = holder.ok() && !holder->has_value();
  });
  loop.AdvanceBy(absl::Seconds(1));
  EXPECT_TRUE(is_free);
}

TEST_F(CasTurnsTest, AnOutageFailsAllWaitingRequestsAtOnce) {
  store.is_down = true;
  StartAcquires(10);
  loop.AdvanceBy(kCallTime);
  EXPECT_EQ(replies, std::vector(10, absl::UnavailableError("down")));
  EXPECT_EQ(backend->Progress(), 0U);

  store.is_down = false;
  replies.clear();
  StartAcquires(2);
  loop.AdvanceBy(6 * kCallTime);
  EXPECT_EQ(replies, std::vector(2, absl::OkStatus()));
}

TEST_F(CasTurnsTest, TheNewestRequestGoesFirstOnceTheOldestIsLate) {
  StartAcquires(20);
  loop.AdvanceBy(absl::Seconds(2));
  bool is_answered = false;
  backend->Acquire({"new", "id", "owner"}, absl::Minutes(1), loop.Now(),
                   [&](const auto& /*reply*/) { is_answered = true; });
  loop.AdvanceBy(6 * kCallTime);  // The current turn, and its own.
  EXPECT_TRUE(is_answered);
  backend = nullptr;
}

TEST_F(CasTurnsTest, TheRequestsOfASharedLockKeepTheirOrder) {
  std::vector<int> order;
  for (int slot = 0; slot < 10; ++slot) {
    backend->Acquire(
        {absl::StrCat("gpu#shared.", slot), "id", "owner"}, absl::Minutes(1),
        loop.Now(),
        [&, slot](const auto& /*reply*/) { order.push_back(slot); });
  }
  loop.AdvanceBy(absl::Minutes(1));
  EXPECT_EQ(order, std::vector({0, 1, 2, 3, 4, 5, 6, 7, 8, 9}));
}

TEST_F(CasTurnsTest, NewRequestsDoNotStarveAnOldOne) {
  StartAcquires(10);
  for (int i = 0; i < 100; ++i) {  // They arrive faster than they are served.
    backend->Acquire({absl::StrCat("new ", i), "id", "owner"}, absl::Minutes(1),
                     loop.Now(), [](const auto& /*reply*/) {});
    loop.AdvanceBy(2 * kCallTime);
  }
  EXPECT_EQ(replies, std::vector(10, absl::OkStatus()));
}

TEST_F(CasTurnsTest, TheDestructorAnswersEachWaitingRequestOnce) {
  StartAcquires(10);
  backend = nullptr;
  loop.AdvanceBy(absl::Minutes(1));
  ASSERT_EQ(replies.size(), 10U);
  for (const absl::Status& reply : replies)
    EXPECT_TRUE(absl::IsUnavailable(reply)) << reply;
}

}  // namespace
}  // namespace cas_turns_test
}  // namespace trivet
