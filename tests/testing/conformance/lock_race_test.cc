// SPDX-License-Identifier: Apache-2.0
//
// LockBackendSuite finds stores whose faults only a race or a new process
// shows.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/lock/cas/cas_register.h"
#include "tests/support/manual_executor.h"
#include "tests/testing/conformance/broken_by.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/testing/conformance/lock_backend_suite.h"
#include "trivet/testing/conformance/pace.h"

namespace trivet {
namespace lock_race_test {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Which writes ignore their condition.
enum class Unchecked { kNone, kCreations, kOverFreeLocks, kOverHeldLocks };

// Answers on the executor, so that requests overlap.
class SloppyStore final : public VersionedStore {
 public:
  SloppyStore(ManualExecutor* executor, Unchecked unchecked)
      : executor_(executor), unchecked_(unchecked) {}

  void Get(std::string key, Done<VersionedValue> done) override {
    executor_->Post([content = Latest(key), done = std::move(done)]() mutable {
      std::move(done)(std::move(content));
    });
  }

  void CompareAndSet(std::string key, uint64_t expected, std::string value,
                     Done<uint64_t> done) override {
    if (expected != Latest(key).version && KindOf(key, expected) != unchecked_)
      return std::move(done)(absl::AbortedError("another version"));
    history_[key].push_back(std::move(value));
    std::move(done)(history_[key].size());
  }

 private:
  VersionedValue Latest(const std::string& key) {
    const std::vector<std::string>& values = history_[key];
    return {values.empty() ? "" : values.back(), values.size()};
  }
  Unchecked KindOf(const std::string& key, uint64_t expected) {
    if (expected == 0) return Unchecked::kCreations;
    const auto lease =
        internal::DecodeCasRegister({history_[key][expected - 1], expected});
    return lease.ok() && lease->IsFree() ? Unchecked::kOverFreeLocks
                                         : Unchecked::kOverHeldLocks;
  }

  ManualExecutor* const executor_;
  const Unchecked unchecked_;
  std::map<std::string, std::vector<std::string>> history_;
};

class OverSloppyStore final : public testing::LockBackendSubject {
 public:
  OverSloppyStore(Unchecked unchecked, const char* clock_name)
      : store_(&executor_, unchecked) {
    executor_.clock_name = clock_name;
    Restart();
  }
  LockBackend* backend() override { return backend_.get(); }
  LockBackend* rival() override { return &rival_; }
  testing::Pace pace() const override { return pace_; }
  MonotonicTime Now() const override { return executor_.Now(); }
  bool Restart() override {
    backend_ = std::make_unique<CasLockBackend>(&executor_, &store_);
    return true;
  }

 private:
  ManualExecutor executor_;
  SloppyStore store_;
  std::unique_ptr<CasLockBackend> backend_;
  CasLockBackend rival_{&executor_, &store_};
  const testing::Pace pace_{
      [this](absl::Duration span) { executor_.AdvanceBy(span); }};
};

auto Broken(Unchecked unchecked, const char* clock_name = "boot") {
  return BrokenBy<testing::LockBackendSuite>(
      [=] { return std::make_unique<OverSloppyStore>(unchecked, clock_name); });
}

TEST(LockRaceTest, AStoreThatIgnoresAConditionIsCaught) {
  EXPECT_THAT(Broken(Unchecked::kNone), IsEmpty());
  for (const Unchecked unchecked :
       {Unchecked::kCreations, Unchecked::kOverFreeLocks,
        Unchecked::kOverHeldLocks}) {
    EXPECT_THAT(Broken(unchecked), ::testing::Contains("ARaceHasOneWinner"))
        << static_cast<int>(unchecked);
  }
}

TEST(LockRaceTest, ALockThatNoNewProcessCanTakeOverIsCaught) {
  EXPECT_THAT(Broken(Unchecked::kNone, /*clock_name=*/""),
              ElementsAre("EndsForAProcessThatTriesOnce"));
}

}  // namespace
}  // namespace lock_race_test
}  // namespace trivet
