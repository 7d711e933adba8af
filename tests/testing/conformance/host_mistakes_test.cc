// SPDX-License-Identifier: Apache-2.0
//
// The suites catch the usual mistakes in a clock, a network and a store of
// registers.

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/testing/conformance/broken_by.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/host/versioned_store.h"
#include "trivet/testing/conformance/executor_suite.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/transport_suite.h"
#include "trivet/testing/conformance/versioned_store_suite.h"

namespace trivet {
namespace host_mistakes_test {
namespace {

using testing::Finding;
using ::testing::HasSubstr;
using testing::Pace;
using ::testing::StartsWith;

enum Mistake {
  kNone,
  kCachedClock,
  kFastClock,
  kSlowClock,
  kWallClock,
  kLongClockName,
  kReusedBuffer,
  kUnlockedBuffer,
  kSendBlocks,
  kSendTimesOut,
  kLoopBlocks,
  kCheckThenWrite,
  kReadCache,
  kNoSync,
  kAgeInWrongUnit
};

template <typename Subject>
std::string Try(Mistake mistake, std::string_view promise,
                bool has_hooks = true) {
  Subject subject(mistake, has_hooks);
  return testing::DescribeFindings(
      {{promise,
        PromiseNamed<typename Subject::Suite>(promise).check(subject)}});
}

template <typename Subject>
void ExpectCaught(Mistake mistake, std::string_view promise) {
  EXPECT_THAT(Try<Subject>(mistake, promise), StartsWith("BROKEN")) << promise;
  EXPECT_EQ(Try<Subject>(kNone, promise), "1 kept, 0 broken, 0 not checked");
}

auto AsksFor(const char* hook) {
  return ::testing::AllOf(StartsWith("NOT CHECKED"), HasSubstr(hook));
}

// Even without a mistake, it starts at the time of day.
class Clock final : public testing::ExecutorSubject, public Executor {
 public:
  using Suite = testing::ExecutorSuite;
  Clock(Mistake mistake, bool has_hooks)
      : mistake_(mistake), has_hooks_(has_hooks) {}

  Executor* executor() override { return this; }
  Pace pace() const override { return pace_; }
  bool ShiftFakeTimeOfDay(absl::Duration step) override {
    if (has_hooks_ && mistake_ == kWallClock) origin_ += step;
    return has_hooks_;
  }

  MonotonicTime Now() const override {
    const bool is_cached = mistake_ == kCachedClock && !MayBlock();
    absl::Duration passed = (is_cached ? cached_ : loop_->Now()) - start_;
    if (mistake_ == kFastClock) passed *= 1000;
    if (mistake_ == kSlowClock) passed /= 1000;
    return MonotonicTime::FromOrigin(origin_ + passed);
  }
  void Post(Task task) override {
    loop_->Post([this, task = std::move(task)]() mutable {
      cached_ = loop_->Now();
      std::move(task)();
    });
  }
  void PostAt(MonotonicTime, Task) override { ADD_FAILURE(); }
  bool MayBlock() const override { return loop_->MayBlock(); }
  std::string ClockName() const override {
    return std::string(mistake_ == kLongClockName ? 257 : 256, 'n');
  }

 private:
  const Mistake mistake_;
  const bool has_hooks_;
  const Pace pace_;
  absl::Duration origin_ = absl::Now() - absl::UnixEpoch();
  MonotonicTime cached_;
  const std::unique_ptr<ThreadExecutor> loop_ =
      ThreadExecutor::Create({1}).value();
  const MonotonicTime start_ = loop_->Now();
};

TEST(HostMistakes, ACachedClockIsCaught) {
  ExpectCaught<Clock>(kCachedClock, "NowAdvancesInsideATask");
}

TEST(HostMistakes, AClockInTheWrongUnitIsCaught) {
  ExpectCaught<Clock>(kFastClock, "NowAdvancesAtTheRealRate");
  ExpectCaught<Clock>(kSlowClock, "NowAdvancesAtTheRealRate");
}

TEST(HostMistakes, TheTimeOfDayIsCaught) {
  ExpectCaught<Clock>(kWallClock, "NowIgnoresTheTimeOfDay");
  EXPECT_THAT(Try<Clock>(kWallClock, "NowIgnoresTheTimeOfDay", false),
              AsksFor("ShiftFakeTimeOfDay()"));
}

TEST(HostMistakes, ALongClockNameIsCaught) {
  ExpectCaught<Clock>(kLongClockName, "ClockNameIsConstant");
}

class Net final : public testing::TransportSubject, public Transport {
 public:
  using Suite = testing::TransportSuite;
  Net(Mistake mistake, bool has_hooks)
      : mistake_(mistake),
        has_hooks_(has_hooks),
        pace_(mistake == kSendBlocks || mistake == kLoopBlocks
                  ? absl::Milliseconds(100)
                  : absl::Minutes(1)) {}
  // Waits for the sender that the suite has abandoned.
  ~Net() override {
    if (mistake_ != kSendBlocks && mistake_ != kLoopBlocks) return;
    state_.Update([&] { is_closing_ = true; });
    EXPECT_TRUE(state_.Await([&] { return undelivered_ == 4000; }));
  }

  void Serve(std::string, Receiver receiver) override {
    receiver_ = std::move(receiver);
  }
  Transport* transport() override { return this; }
  Pace pace() const override { return pace_; }
  bool RouteToUnresponsivePeer(std::string_view) override { return has_hooks_; }

  void Send(Envelope envelope) override {
    if (envelope.to != "b") return SendToDeadPeer();
    if (mistake_ == kUnlockedBuffer) {
      state_.Update([&] { buffer_ += envelope.payload; });
      // Gives a second sender the time to append its payload.
      state_.AwaitFor(absl::Milliseconds(1),
                      [&] { return buffer_ != envelope.payload; });
      state_.Update([&] { envelope.payload = std::exchange(buffer_, ""); });
    }
    loop_->Post([this, envelope = std::move(envelope)]() mutable {
      if (mistake_ == kLoopBlocks && IsFull()) return;
      if (mistake_ == kReusedBuffer) {
        if (++received_ % 20 == 0) envelope.payload.back() = buffer_.back();
        buffer_ = envelope.payload;
      }
      receiver_(std::move(envelope));
    });
  }

 private:
  bool IsFull() const {
    bool is_full = false;
    state_.Update([&] { is_full = undelivered_ >= 1000; });
    return is_full;
  }
  void SendToDeadPeer() {
    const Pace state = state_;  // The last update lets the destructor finish.
    if (mistake_ == kSendBlocks && IsFull())
      state.Await([&] { return is_closing_; });
    if (mistake_ == kSendTimesOut && IsFull())
      state.Pass(absl::Milliseconds(350));
    state.Update([&] { ++undelivered_; });
  }

  const Mistake mistake_;
  const bool has_hooks_;
  const Pace pace_;
  const Pace state_;
  Receiver receiver_;
  std::string buffer_;
  int received_ = 0;
  int undelivered_ = 0;
  bool is_closing_ = false;
  const std::unique_ptr<ThreadExecutor> loop_ =
      ThreadExecutor::Create({1}).value();
};

TEST(HostMistakes, ASharedBufferIsCaught) {
  ExpectCaught<Net>(kReusedBuffer, "NeverMixesEnvelopes");
  ExpectCaught<Net>(kUnlockedBuffer, "ConcurrentSendsStayIntact");
}

TEST(HostMistakes, BlockingOnADeadPeerIsCaught) {
  ExpectCaught<Net>(kLoopBlocks, "ADeadPeerDelaysNoOther");
  ExpectCaught<Net>(kSendTimesOut, "ADeadPeerDelaysNoOther");
  EXPECT_THAT(Try<Net>(kNone, "ADeadPeerDelaysNoOther", false),
              AsksFor("RouteToUnresponsivePeer()"));
}

TEST(HostMistakes, ASubjectWithABlockedSendIsNotDestroyed) {
  auto net = std::make_unique<Net>(kSendBlocks, true);
  const Net* const leaked = net.get();
  const Finding finding = testing::TryPromise<testing::TransportSubject>(
      PromiseNamed<Net::Suite>("ADeadPeerDelaysNoOther"),
      [&] { return std::move(net); });
  ASSERT_TRUE(finding.is_stuck);
  EXPECT_THAT(finding.text, StartsWith("Send blocked"));
  delete leaked;
}

// Two clients, each of which runs one call at a time, inside the call.
class Store final : public testing::VersionedStoreSubject {
 public:
  using Suite = testing::VersionedStoreSuite;
  Store(Mistake mistake, bool has_hooks)
      : mistake_(mistake), has_hooks_(has_hooks) {}

  VersionedStore* store() override { return &first_; }
  VersionedStore* rival() override { return has_hooks_ ? &second_ : nullptr; }
  Pace pace() const override { return pace_; }
  bool Restart() override { return true; }
  bool RestartWithoutUnsyncedWrites() override {
    if (has_hooks_ && mistake_ == kNoSync) rows_.clear();
    return has_hooks_;
  }

 private:
  class Client final : public VersionedStore {
   public:
    explicit Client(Store* server) : server_(server) {}
    void Get(std::string key, Done<VersionedValue> done) override {
      if (server_->mistake_ != kReadCache) cache_.clear();
      VersionedValue got =
          cache_.emplace(key, server_->rows_[key]).first->second;
      if (server_->mistake_ == kAgeInWrongUnit)
        got.age = (absl::Now() - server_->written_at_) * 1000;
      std::move(done)(std::move(got));
    }
    void CompareAndSet(std::string key, uint64_t expected, std::string value,
                       Done<uint64_t> done) override {
      cache_.erase(key);
      if (server_->Write(key, expected, value))
        return std::move(done)(expected + 1);
      std::move(done)(absl::AbortedError("another version"));
    }

   private:
    Store* const server_;
    std::map<std::string, VersionedValue> cache_;
  };

  bool Write(const std::string& key, uint64_t expected,
             const std::string& value) {
    std::unique_lock lock(mu_);
    if (rows_[key].version != expected) return false;
    if (mistake_ == kCheckThenWrite) {
      lock.unlock();
      pace_.Update([&] { ++checks_; });
      pace_.Await([&] { return checks_ >= 2; });
      lock.lock();
    }
    rows_[key] = {value, expected + 1};
    written_at_ = absl::Now();
    return true;
  }

  const Mistake mistake_;
  const bool has_hooks_;
  const Pace pace_;
  std::mutex mu_;
  std::map<std::string, VersionedValue> rows_;
  absl::Time written_at_;
  int checks_ = 0;
  Client first_{this};
  Client second_{this};
};

TEST(HostMistakes, ARacyStoreIsCaught) {
  ExpectCaught<Store>(kCheckThenWrite, "ARaceOfTwoClientsHasOneWinner");
  EXPECT_THAT(
      Try<Store>(kCheckThenWrite, "ARaceOfTwoClientsHasOneWinner", false),
      AsksFor("rival()"));
}

TEST(HostMistakes, AReadCacheIsCaught) {
  ExpectCaught<Store>(kReadCache, "ReadsAreNotCached");
}

TEST(HostMistakes, AMissingSyncIsCaught) {
  ExpectCaught<Store>(kNoSync, "AWriteOutlivesAPowerCut");
  EXPECT_THAT(Try<Store>(kNoSync, "AWriteOutlivesAPowerCut", false),
              AsksFor("RestartWithoutUnsyncedWrites()"));
}

TEST(HostMistakes, AnAgeInTheWrongUnitIsCaught) {
  ExpectCaught<Store>(kAgeInWrongUnit, "AgeIsNeverTooLarge");
}

}  // namespace
}  // namespace host_mistakes_test
}  // namespace trivet
