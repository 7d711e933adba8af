// SPDX-License-Identifier: Apache-2.0
//
// CasLockBackend after a crash, a deletion and a restore.

#include <cstddef>
#include <cstdint>
#include <fstream>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/lock/cas/cas_register.h"
#include "src/lock/cas/cas_watch.h"
#include "tests/lock/support/fake_store.h"
#include "tests/lock/support/fate.h"
#include "tests/support/hex.h"
#include "tests/support/manual_executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace cas_takeover_test {
namespace {

using internal::CasWatchNote;

constexpr absl::Duration kTtl = absl::Seconds(10);
constexpr absl::Duration kSecond = absl::Seconds(1);

struct CasTakeoverTest : ::testing::Test {
  CasTakeoverTest() { executor.clock_name = "boot 1"; }

  // Returns the token, or 0 after a refusal.
  static uint64_t Try(LockBackend& backend, const std::string& id) {
    uint64_t token = UINT64_MAX;
    const LeaseKey key{"job", id, "me"};
    backend.Acquire(key, kTtl, MonotonicTime::InfiniteFuture(),
                    [&](const auto& grant) {
                      token = grant.value().value_or(LeaseGrant()).token.value;
                    });
    return token;
  }

  uint64_t TryInNewProcess(const std::string& clock = "boot 1") {
    executor.clock_name = clock;
    CasLockBackend backend(&executor, &store);
    return Try(backend, "cron");
  }

  const std::string lock_key = internal::CasRegisterKey("job");
  const std::string note_key = "trivet/seen/job";
  ManualExecutor executor;
  FakeStore store;
  CasLockBackend holder{&executor, &store};
  CasLockBackend waiter{&executor, &store};
};

TEST_F(CasTakeoverTest, NoTokenComesFromVersionZero) {
  EXPECT_EQ(Try(holder, "a"), 2U) << "the free register has version 1";
}

TEST_F(CasTakeoverTest, ADeletedRegisterComesBackAsHeldForOneTtl) {
  ASSERT_NE(Try(holder, "a"), 0U);
  ASSERT_EQ(Try(waiter, "b"), 0U);
  store.Replace(lock_key, {});
  EXPECT_EQ(Try(waiter, "b"), 0U);
  EXPECT_EQ(TryInNewProcess(), 0U);
  executor.AdvanceBy(kTtl - absl::Milliseconds(1));
  EXPECT_EQ(Try(waiter, "b"), 0U);
  executor.AdvanceBy(absl::Milliseconds(1));
  EXPECT_NE(Try(waiter, "b"), 0U);
}

TEST_F(CasTakeoverTest, AStoreThatKnowsTheAgeNeedsNoWatch) {
  ASSERT_NE(Try(holder, "a"), 0U);
  VersionedValue content = store.Now(lock_key);
  content.age = kTtl - absl::Milliseconds(1);
  store.Replace(lock_key, content);
  EXPECT_EQ(TryInNewProcess(), 0U);
  EXPECT_EQ(store.Now(note_key).version, 0U);
  content.age = kTtl;
  store.Replace(lock_key, content);
  EXPECT_NE(TryInNewProcess(), 0U);
}

TEST_F(CasTakeoverTest, ARestoreRestartsTheWatch) {
  ASSERT_NE(Try(holder, "a"), 0U);
  const VersionedValue backup = store.Now(lock_key);
  ASSERT_NE(Try(holder, "a"), 0U);
  ASSERT_EQ(Try(waiter, "b"), 0U);
  store.Replace(lock_key, backup);
  executor.AdvanceBy(kTtl);
  EXPECT_EQ(Try(waiter, "b"), 0U);
  executor.AdvanceBy(kTtl);
  EXPECT_NE(Try(waiter, "b"), 0U);
}

TEST_F(CasTakeoverTest, ARestoredFreeRegisterComesBackAsHeldForOneTtl) {
  store.Put(lock_key, internal::EncodeCasRegister({}));
  const VersionedValue backup = store.Now(lock_key);
  ASSERT_NE(Try(holder, "a"), 0U);
  ASSERT_EQ(Try(waiter, "b"), 0U);
  store.Replace(lock_key, backup);
  EXPECT_EQ(Try(waiter, "b"), 0U);
  EXPECT_EQ(TryInNewProcess(), 0U);
  executor.AdvanceBy(kTtl);
  EXPECT_NE(Try(waiter, "b"), 0U);
}

TEST_F(CasTakeoverTest, AnotherLeaseAtTheSameVersionRestartsEveryWatch) {
  ASSERT_NE(Try(holder, "a"), 0U);
  ASSERT_EQ(Try(waiter, "b"), 0U);
  executor.AdvanceBy(2 * kTtl);
  store.Replace(lock_key, {internal::EncodeCasRegister({"c", "", kTtl, 2}),
                           store.Now(lock_key).version});
  EXPECT_EQ(Try(waiter, "b"), 0U);
  EXPECT_EQ(TryInNewProcess(), 0U);
}

TEST_F(CasTakeoverTest, ALaterProcessContinuesTheWatchOfAnEarlierOne) {
  ASSERT_NE(Try(holder, "a"), 0U);
  EXPECT_EQ(TryInNewProcess(), 0U);
  executor.AdvanceBy(kTtl + kSecond - absl::Milliseconds(1));
  EXPECT_EQ(TryInNewProcess(), 0U);
  executor.AdvanceBy(absl::Milliseconds(1));
  EXPECT_NE(TryInNewProcess(), 0U);
}

TEST_F(CasTakeoverTest, ARenewalOutdatesTheNote) {
  for (int i = 0; i < 3; ++i) {
    ASSERT_NE(Try(holder, "a"), 0U);
    EXPECT_EQ(TryInNewProcess(), 0U);
    executor.AdvanceBy(2 * kTtl);
  }
}

TEST_F(CasTakeoverTest, EachClockHasItsOwnWatch) {
  ASSERT_NE(Try(holder, "a"), 0U);
  for (int machine = 0; machine <= 32; ++machine) {
    EXPECT_EQ(TryInNewProcess(std::to_string(machine)), 0U);
    executor.AdvanceBy(2 * kTtl);
  }
  for (const std::string& nameless : {std::string(), std::string(257, 'x')}) {
    EXPECT_EQ(TryInNewProcess(nameless), 0U);
    executor.AdvanceBy(2 * kTtl);
    EXPECT_EQ(TryInNewProcess(nameless), 0U);
  }
  EXPECT_EQ(TryInNewProcess("0"), 0U) << "the oldest of 33 was dropped";
  EXPECT_NE(TryInNewProcess("2"), 0U);
}

TEST_F(CasTakeoverTest, AWaiterReadsTheNoteOnlyOnce) {
  ASSERT_NE(Try(holder, "a"), 0U);
  ASSERT_EQ(Try(waiter, "b"), 0U);
  ASSERT_NE(Try(holder, "a"), 0U);
  int calls = 0;
  store.fate = [&](FakeStore::Op) {
    ++calls;
    return Fate::kAnswer;
  };
  EXPECT_EQ(Try(waiter, "b"), 0U);
  EXPECT_EQ(calls, 1);
}

TEST_F(CasTakeoverTest, AnUnusableNoteChangesNothing) {
  ASSERT_NE(Try(holder, "a"), 0U);
  for (int failing = 2; failing <= 3; ++failing) {  // Its read, then its write.
    store.fate = [left = failing](FakeStore::Op) mutable {
      return --left == 0 ? Fate::kLoseRequest : Fate::kAnswer;
    };
    EXPECT_EQ(TryInNewProcess(), 0U);
  }
  store.fate = nullptr;
  store.Put(note_key, "foreign");
  EXPECT_EQ(TryInNewProcess(), 0U);
  EXPECT_EQ(store.Now(note_key).value, "foreign");
}

TEST_F(CasTakeoverTest, ASubclassWithAShorterTtlLimitCanRelease) {
  struct Narrow : CasLockBackend {
    using CasLockBackend::CasLockBackend;
    LockBackendTraits Traits() const override {
      LockBackendTraits traits = CasLockBackend::Traits();
      traits.ttl_max = kTtl;
      return traits;
    }
  } narrow(&executor, &store);
  ASSERT_NE(Try(narrow, "a"), 0U);
  const LeaseKey key{"job", "a", "me"};
  narrow.Release(key, MonotonicTime::InfiniteFuture(),
                 [](const absl::StatusOr<bool>&) {});
  EXPECT_NE(Try(waiter, "b"), 0U);
}

TEST(CasWatchNoteTest, Format1StaysReadableAndDamageIsNoticed) {
  std::string hex;
  std::ifstream("tests/golden/cas_watch_note_v1.txt") >> hex;
  const std::string golden = BytesFromHex(hex);
  const CasWatchNote note =
      CasWatchNote::Decode({golden, 1}).value_or(CasWatchNote());
  EXPECT_EQ(note.version, 300U);
  EXPECT_EQ(note.lease_id, "dead");
  EXPECT_EQ(note.StartOn("a"), MonotonicTime::FromOrigin(absl::Seconds(5)));
  EXPECT_EQ(note.StartOn("b"),
            MonotonicTime::FromOrigin(absl::Nanoseconds(-7)));
  EXPECT_EQ(note.Encode(), golden);
  for (size_t bit = 0; bit < 8 * golden.size(); ++bit) {
    std::string bytes = golden;
    bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << bit % 8));
    EXPECT_FALSE(CasWatchNote::Decode({std::move(bytes), 1}).has_value());
    EXPECT_FALSE(
        CasWatchNote::Decode({golden.substr(0, bit / 8), 1}).has_value());
  }
}

TEST_F(CasTakeoverTest, AWaiterThatSeesRenewalsBelievesNoAge) {
  for (int renewal = 0; renewal < 5; ++renewal) {
    ASSERT_NE(Try(holder, "a"), 0U);
    for (int poll = 0; poll < 3; ++poll) {
      EXPECT_EQ(Try(waiter, "b"), 0U);
      VersionedValue content = store.Now(lock_key);
      content.age = absl::Minutes(2);
      store.Replace(lock_key, content);
      executor.AdvanceBy(kSecond);
    }
  }
}

TEST_F(CasTakeoverTest, AProcessThatRarelyTriesBelievesAPlausibleAge) {
  ASSERT_NE(Try(holder, "a"), 0U);
  ASSERT_EQ(Try(waiter, "b"), 0U);
  for (const int minutes : {90, 30}) {
    ASSERT_NE(Try(holder, "a"), 0U);
    executor.AdvanceBy(absl::Hours(1));
    VersionedValue content = store.Now(lock_key);
    content.age = absl::Minutes(minutes);
    store.Replace(lock_key, content);
    EXPECT_EQ(Try(waiter, "b") != 0, minutes == 30);
  }
}

TEST_F(CasTakeoverTest, ADeletedRegisterThatWasFreeComesBackFree) {
  ASSERT_NE(Try(holder, "a"), 0U);
  ASSERT_EQ(Try(waiter, "b"), 0U);
  const LeaseKey key{"job", "a", "me"};
  holder.Release(key, MonotonicTime::InfiniteFuture(), [](const auto&) {});
  store.Replace(lock_key, {});
  EXPECT_NE(Try(holder, "c"), 0U);
  store.Replace(lock_key, {});
  executor.AdvanceBy(absl::Hours(1));
  EXPECT_NE(Try(waiter, "b"), 0U) << "it saw the holder long ago";
}

}  // namespace
}  // namespace cas_takeover_test
}  // namespace trivet
