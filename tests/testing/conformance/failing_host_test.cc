// SPDX-License-Identifier: Apache-2.0
//
// The suites of executors, transports, logs and versioned stores on adapters
// that fail; see failing_calls.h.

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/testing/conformance/memory_registers.h"
#include "tests/support/memory_log_store.h"
#include "tests/testing/conformance/broken_by.h"
#include "tests/testing/conformance/failing_calls.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/host/versioned_store.h"
#include "trivet/testing/conformance/executor_suite.h"
#include "trivet/testing/conformance/log_store_suite.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/transport_suite.h"
#include "trivet/testing/conformance/versioned_store_suite.h"

namespace trivet::failing_calls {
namespace {

// --- Executor ----------------------------------------------------------------

class FailingExecutor final : public FailingSubject<testing::ExecutorSubject>,
                              public Executor {
 public:
  using Suite = testing::ExecutorSuite;
  static constexpr std::array kFailures = {Failure::kException,
                                           Failure::kSilence};
  using FailingSubject::FailingSubject;

  Executor* executor() override { return this; }

  MonotonicTime Now() const override { return loop()->Now(); }
  bool MayBlock() const override { return loop()->MayBlock(); }
  void Post(Task task) override { PostAt(Now(), std::move(task)); }
  void PostAt(MonotonicTime when, Task task) override {
    if (calls().Fails()) return;
    if (calls().plan().locks_in_callbacks)
      task = calls().Locking(std::move(task));
    loop()->PostAt(when, std::move(task));
  }
};

void SweepExecutor(const Reach& reach) {
  Sweep<FailingExecutor>(reach, {"AnyNumberOfTasksMayBePending",
                                 "EveryMethodMayBeCalledInsideATask"});
}

TEST(FailingExecutorTest, FirstCalls) { SweepExecutor(kFirstCalls); }
TEST(FailingExecutorTest, AllCalls) { SweepExecutor(kAllCalls); }

TEST(FailingExecutorTest, AnExceptionOnAThreadIsFound) {
  ExpectExceptionOnThreadFound<FailingExecutor>(
      "EveryMethodMayBeCalledFromAnyThread", 0);
}

TEST(FailingExecutorTest, ADeadlockIsFound) {
  ExpectDeadlockFound<FailingExecutor>("EveryMethodMayBeCalledInsideATask");
}

// --- Transport ---------------------------------------------------------------

// Drops an envelope, and tells the reason only through CheckRoute.
class FailingTransport final : public FailingSubject<testing::TransportSubject>,
                               public Transport {
 public:
  using Suite = testing::TransportSuite;
  static constexpr std::array kFailures = {Failure::kError,
                                           Failure::kException};
  using FailingSubject::FailingSubject;

  Transport* transport() override { return this; }
  size_t payload_max() const override { return 1000; }
  void Serve(std::string role, Receiver receiver) override {
    if (calls().plan().locks_in_callbacks)
      receiver = calls().Locking(std::move(receiver));
    receivers_[std::move(role)] = std::make_shared<Receiver>(receiver);
  }
  bool StopServing(std::string_view role) override {
    if (has_hooks()) *receivers_[std::string(role)] = [](const Envelope&) {};
    return has_hooks();
  }
  bool RouteToUnresponsivePeer(std::string_view) override {
    return has_hooks();
  }

  void Send(Envelope envelope) override {
    if (calls().Fails()) return;
    const auto found = receivers_.find(envelope.to);
    if (found == receivers_.end()) return;
    loop()->Post([receiver = found->second, sent = std::move(envelope)] {
      (*receiver)(sent);
    });
  }
  absl::Status CheckRoute(const std::string&, const std::string&,
                          size_t payload_size) const override {
    if (calls().Fails()) return OwnError();
    return payload_size > payload_max() ? absl::OutOfRangeError("too large")
                                        : absl::OkStatus();
  }

 private:
  std::map<std::string, std::shared_ptr<Receiver>> receivers_;
};

void SweepTransport(const Reach& reach) {
  Sweep<FailingTransport>(reach, {"ADeadPeerDelaysNoOther"});
}

TEST(FailingTransportTest, FirstCalls) { SweepTransport(kFirstCalls); }
TEST(FailingTransportTest, AllCalls) { SweepTransport(kAllCalls); }

TEST(FailingTransportTest, AMissingHookHidesNoFailure) {
  ExpectBrokenWithoutHooks<FailingTransport>("NeverDeliversOnceTold");
  ExpectBrokenWithoutHooks<FailingTransport>("ADeadPeerDelaysNoOther");
}

TEST(FailingTransportTest, AnExceptionOnAThreadIsFound) {
  for (const char* const promise :
       {"SendDoesNotWaitForAReceiver", "SendMayBeCalledFromAnyThread",
        "ConcurrentSendsStayIntact"}) {
    ExpectExceptionOnThreadFound<FailingTransport>(promise, 50);
  }
}

TEST(FailingTransportTest, ADeadlockIsFound) {
  ExpectDeadlockFound<FailingTransport>("SendMayBeCalledInsideAReceiver");
}

// --- LogStore ----------------------------------------------------------------

class FailingLog : public FailingSubject<testing::LogStoreSubject>,
                   public LogStore {
 public:
  using Suite = testing::LogStoreSuite;
  static constexpr std::array kFailures = {Failure::kError, Failure::kException,
                                           Failure::kSilence};
  using FailingSubject::FailingSubject;

  LogStore* log() override { return is_open_ ? this : nullptr; }
  LogStore* rival() override { return has_hooks() ? this : nullptr; }
  bool Stop(End how) override {
    if (how == End::kPowerLoss && !has_hooks()) return false;
    if (how == End::kPowerLoss) log_.Crash();
    is_open_ = false;
    return true;
  }
  void Start() override { is_open_ = true; }
  bool FailNextAppend() override {
    if (!has_hooks()) return false;
    log_.FailNextAppend(absl::InternalError("as asked"),
                        MemoryLogStore::Written::kNo);
    return true;
  }

  absl::StatusOr<Epoch> Claim(Epoch wanted, Visitor visit) override {
    if (calls().Fails()) return OwnError();
    return log_.Claim(wanted, visit);
  }
  void Append(Epoch epoch, std::vector<std::string> records,
              Durability durability, AppendDone done) override {
    EXPECT_GT(epoch, 0U) << "an append has followed a failed claim";
    if (calls().Failed(done)) return;
    log_.Append(epoch, std::move(records), durability, std::move(done));
  }
  void Trim(Epoch epoch, LogIndex first_needed) override {
    if (!calls().Fails()) log_.Trim(epoch, first_needed);
  }
  size_t RecordSizeMax() const override { return 2000; }

 private:
  MemoryLogStore log_;
  bool is_open_ = true;
};

void SweepLog(const Reach& reach) {
  Sweep<FailingLog>(reach, {"AppendTakesAnyNumberOfRecords"});
}

TEST(FailingLogTest, FirstCalls) { SweepLog(kFirstCalls); }
TEST(FailingLogTest, AllCalls) { SweepLog(kAllCalls); }

TEST(FailingLogTest, AMissingHookHidesNoFailure) {
  for (const char* const promise :
       {"FencedAfterPowerLoss", "UnknownUntilTheNextClaim", "VisitedIsDurable",
        "PrefixOfWhatWasAppended", "CallsDoNotWaitForTheStore"}) {
    ExpectBrokenWithoutHooks<FailingLog>(promise);
  }
}

TEST(FailingLogTest, AnExceptionOnAThreadIsFound) {
  ExpectExceptionOnThreadFound<FailingLog>("AppendMayBeCalledFromAnyThread", 1);
}

TEST(FailingLogTest, ADeadlockIsFound) {
  ExpectDeadlockFound<FailingLog>("AppendHoldsNoLockWhenItIsDone");
}

TEST(FailingLogTest, ALogThatDoesNotOpenAgainIsFound) {
  struct StaysClosed final : FailingLog {
    using FailingLog::FailingLog;
    void Start() override {}
  };
  FailingCalls calls({});
  EXPECT_THAT(testing::DescribeFindings(testing::TryAll<testing::LogStoreSuite>(
                  [&] { return std::make_unique<StaysClosed>(&calls); })),
              ::testing::HasSubstr(
                  "BROKEN FencedAfterReopening: the log did not open again"));
}

TEST(FailingLogTest, AFactoryThatThrowsBreaksEachPromise) {
  const auto make = []() -> std::unique_ptr<testing::LogStoreSubject> {
    throw std::runtime_error(kOwnError);
  };
  for (const auto& tried : testing::TryAll<testing::LogStoreSuite>(make)) {
    EXPECT_EQ(tried.finding.kind, testing::Finding::kBroken);
    EXPECT_THAT(tried.finding.text, ::testing::HasSubstr(kOwnError));
  }
}

// --- VersionedStore ----------------------------------------------------------

class FailingRegisters final
    : public FailingSubject<testing::VersionedStoreSubject>,
      public VersionedStore {
 public:
  using Suite = testing::VersionedStoreSuite;
  static constexpr std::array kFailures = {Failure::kError, Failure::kException,
                                           Failure::kSilence};
  using FailingSubject::FailingSubject;

  VersionedStore* store() override { return this; }
  VersionedStore* rival() override { return has_hooks() ? this : nullptr; }
  bool Restart() override { return has_hooks(); }
  bool RestartWithoutUnsyncedWrites() override { return has_hooks(); }

  void Get(std::string key, Done<VersionedValue> done) override {
    if (!calls().Failed(done)) store_.Get(std::move(key), std::move(done));
  }
  void CompareAndSet(std::string key, uint64_t expected, std::string value,
                     Done<uint64_t> done) override {
    if (calls().Failed(done)) return;
    store_.CompareAndSet(std::move(key), expected, std::move(value),
                         std::move(done));
  }

 private:
  internal::MemoryRegisters store_;
};

TEST(FailingRegistersTest, FirstCalls) { Sweep<FailingRegisters>(kFirstCalls); }
TEST(FailingRegistersTest, AllCalls) { Sweep<FailingRegisters>(kAllCalls); }

TEST(FailingRegistersTest, AMissingHookHidesNoFailure) {
  ExpectBrokenWithoutHooks<FailingRegisters>("VersionsIncreaseForEver");
  ExpectBrokenWithoutHooks<FailingRegisters>("AWriteOutlivesAPowerCut");
}

TEST(FailingRegistersTest, AnExceptionOnAThreadIsFound) {
  ExpectExceptionOnThreadFound<FailingRegisters>(
      "ARaceOfTwoClientsHasOneWinner", 1);
}

TEST(FailingRegistersTest, ADeadlockIsFound) {
  ExpectDeadlockFound<FailingRegisters>("EveryCallIsAnsweredOnce");
}

TEST(FailingRegistersTest, AnExceptionEndsTheHoldOfTheStore) {
  struct Held final : testing::VersionedStoreSubject {
    VersionedStore* store() override { return &registers; }
    testing::Pace pace() const override { return registers.pace(); }
    bool HoldUpStore(bool held) override {
      is_held = held;
      return true;
    }

    FailingCalls calls{{1, Failure::kException}};
    FailingRegisters registers{&calls};
    bool is_held = false;
  };
  const auto subject = std::make_unique<Held>();
  const testing::Finding finding =
      PromiseNamed<testing::VersionedStoreSuite>("CallsDoNotWaitForTheStore")
          .check(*subject);
  EXPECT_THAT(finding.text, ::testing::HasSubstr(kOwnError));
  EXPECT_FALSE(subject->is_held);
}

}  // namespace
}  // namespace trivet::failing_calls
