// SPDX-License-Identifier: Apache-2.0
//
// Each piece alone keeps every promise of its suite, and none goes unchecked.

#include <sys/poll.h>

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/embed/polled_executor.h"
#include "trivet/parts/embed/storage.h"
#include "trivet/testing/conformance/executor_suite.h"
#include "trivet/testing/conformance/log_store_suite.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/testing/conformance/versioned_store_suite.h"
#include "trivet/txn/resource.h"

namespace trivet {
namespace embed {

namespace {

template <typename Suite, typename Subject>
void ExpectAllKept() {
  for (const auto& [name, finding] :
       testing::TryAll<Suite>([] { return std::make_unique<Subject>(); })) {
    EXPECT_EQ(finding.kind, testing::Finding::kKept)
        << name << ": " << finding.text;
    EXPECT_EQ(finding.advice, "") << name;
  }
}

template <bool HasDescriptor>
class Loop final : public testing::ExecutorSubject {
 public:
  Loop() {
    Event created;
    thread_ = std::thread([&] {
      const std::function<void()> wake = [this] {
        state_.Update([this] { is_woken_ = true; });
      };
      executor_ = *PolledExecutor::Create(HasDescriptor ? nullptr : wake);
      created.Notify();
      for (; !is_ending_; executor_->Poll()) Wait();
    });
    created.Wait();
  }
  ~Loop() override { Destroy(); }

  Executor* executor() override { return executor_.get(); }
  testing::Pace pace() const override { return pace_; }
  bool Destroy() override {
    if (executor_ == nullptr) return true;
    executor_->Post([this] { is_ending_ = true; });
    thread_.join();
    executor_ = nullptr;
    return true;
  }

 private:
  void Wait() {
    if (HasDescriptor) {
      pollfd watch = {executor_->fd(), POLLIN, 0};
      poll(&watch, 1, -1);
    } else {
      state_.WaitFor([this] { return is_woken_; });
      state_.Update([this] { is_woken_ = false; });
    }
  }

  testing::Pace pace_;
  SharedState state_;
  bool is_woken_ = false;
  bool is_ending_ = false;
  std::unique_ptr<PolledExecutor> executor_;
  std::thread thread_;
};

// Two objects for the same data.
template <typename Subject, typename Piece>
class Pair : public Subject {
 public:
  using Make = std::function<std::unique_ptr<Piece>(Storage&)>;
  explicit Pair(Make make) : make_(std::move(make)) { Reopen(false); }
  testing::Pace pace() const override { return pace_; }
  bool HoldUpStore(bool held) override {
    disk_.Set(held ? TestStore::kStalls : TestStore::kNone);
    return true;
  }

 protected:
  bool Reopen(bool cuts_power) {
    if (cuts_power) disk_.Set(TestStore::kLosesWrite);
    first_ = nullptr;
    second_ = nullptr;
    disk_.Set(TestStore::kNone);
    const auto storage =
        *Storage::Open(&disk_, {absl::Hours(1), warnings_.log()});
    first_ = make_(*storage);
    second_ = make_(*storage);
    return true;
  }

  const Make make_;
  testing::Pace pace_;
  Warnings warnings_;
  TestStore disk_;
  std::unique_ptr<Piece> first_;
  std::unique_ptr<Piece> second_;
};

class Logs final : public Pair<testing::LogStoreSubject, LogStore> {
 public:
  Logs()
      : Pair([](Storage& storage) {
          return storage.OpenLog("x", /*create=*/true).value();
        }) {}
  LogStore* log() override { return is_up_ ? first_.get() : nullptr; }
  LogStore* rival() override { return second_.get(); }
  bool FailNextAppend() override { return disk_.fails_once = true; }
  bool Stop(End how) override {
    if (how == End::kPowerLoss) disk_.Set(TestStore::kLosesWrite);
    is_up_ = false;
    return true;
  }
  void Start() override { is_up_ = Reopen(false); }

 private:
  std::atomic<bool> is_up_{true};
};

class Registers final
    : public Pair<testing::VersionedStoreSubject, VersionedStore> {
 public:
  Registers() : Pair(&Storage::NewRegisters) {}
  VersionedStore* store() override { return first_.get(); }
  VersionedStore* rival() override { return second_.get(); }
  bool Restart() override { return Reopen(false); }
  bool RestartWithoutUnsyncedWrites() override { return Reopen(true); }
};

class Resources final : public Pair<testing::ResourceSubject, Resource> {
 public:
  Resources()
      : Pair([](Storage& storage) {
          return storage.NewResource("x", AddToRows);
        }) {}
  Resource* resource() override { return first_.get(); }
  Resource* standby_resource() override { return second_.get(); }
  std::string NewWork() override { return absl::StrCat("row", ++rows_, " 1"); }
  std::string NewWorkOfTheLargestSize() override {
    return absl::StrCat("row", ++rows_, " ", std::string(1 << 20, '0'), "1");
  }
  std::string refused_work() override { return "refuse"; }
  std::pair<std::string, std::string> NewConflictingWorkPair() override {
    return {"row 1", "row 01"};
  }
  std::pair<std::string, std::string> NewDependentWorkPair() override {
    return {"row 1", "row -1"};
  }
  int CountDone() override {
    int sum = 0;
    for (const auto& [key, value] : disk_.Copy()) {
      if (absl::StartsWith(key, "row")) sum += std::stoi(value);
    }
    return sum;
  }
  bool Restart() override { return Reopen(false); }
  bool RestartWithoutUnsyncedWrites() override { return Reopen(true); }
  bool FailNextCommitOfStore() override { return disk_.fails_once = true; }

 private:
  std::atomic<int> rows_{0};
};

TEST(EmbedSuitesTest, ExecutorWithDescriptor) {
  ExpectAllKept<testing::ExecutorSuite, Loop<true>>();
}
TEST(EmbedSuitesTest, ExecutorWithCallback) {
  ExpectAllKept<testing::ExecutorSuite, Loop<false>>();
}
TEST(EmbedSuitesTest, E1_Log) { ExpectAllKept<testing::LogStoreSuite, Logs>(); }
TEST(EmbedSuitesTest, E1_Registers) {
  ExpectAllKept<testing::VersionedStoreSuite, Registers>();
}
TEST(EmbedSuitesTest, E1_Resource) {
  ExpectAllKept<testing::ResourceSuite, Resources>();
}

}  // namespace

}  // namespace embed
}  // namespace trivet
