// SPDX-License-Identifier: Apache-2.0
//
// The suites find a narrow field or a blocking call in a log, a store of
// registers, a transport and an executor.

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/testing/conformance/memory_registers.h"
#include "tests/support/manual_executor.h"
#include "tests/support/memory_log_store.h"
#include "tests/testing/conformance/limit_mistakes.h"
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

namespace trivet {
namespace host_limits_test {
namespace {

using testing::Finding;
using ::testing::HasSubstr;

template <typename Subject>
class InVirtualTime : public Subject {
 public:
  explicit InVirtualTime(std::string_view mistake) : mistake_(mistake) {}
  testing::Pace pace() const override { return pace_; }

 protected:
  bool Has(std::string_view mistake) const { return mistake == mistake_; }
  ManualExecutor& loop() { return loop_; }
  const ManualExecutor& loop() const { return loop_; }

 private:
  const std::string_view mistake_;
  ManualExecutor loop_;
  const testing::Pace pace_{
      [this](absl::Duration span) { loop_.AdvanceBy(span); }};
};

class Log final : public InVirtualTime<testing::LogStoreSubject>,
                  public LogStore {
 public:
  using Suite = testing::LogStoreSuite;
  explicit Log(std::string_view mistake)
      : InVirtualTime(mistake), disk_(mistake) {}

  LogStore* log() override { return this; }
  bool Stop(End how) override { return how == End::kClose; }
  void Start() override {}
  bool HoldUpStore(bool held) override { return disk_.HoldUp(held); }

  absl::StatusOr<Epoch> Claim(Epoch wanted, Visitor visit) override {
    const absl::StatusOr<Epoch> claimed = records_.Claim(Stored(wanted), visit);
    return claimed.ok() && wanted != 0 ? wanted : claimed;
  }
  void Append(Epoch epoch, std::vector<std::string> records,
              Durability durability, AppendDone done) override {
    disk_.Run("Append", [this, epoch, durability, all = std::move(records),
                         reply = std::move(done)]() mutable {
      records_.Append(Stored(epoch), std::move(all), durability,
                      std::move(reply));
    });
  }
  void Trim(Epoch epoch, LogIndex first_needed) override {
    disk_.Run("Trim", [this, epoch, first_needed] {
      records_.Trim(Stored(epoch), first_needed);
    });
  }

 private:
  Epoch Stored(Epoch epoch) const {
    if (Has("epoch of 48 bits")) return epoch & ((Epoch{1} << 48) - 1);
    return Has("epoch in a double") ? InADouble(epoch) : epoch;
  }

  HangingStore disk_;
  MemoryLogStore records_;
};

TEST(HostLimits, ANarrowEpochIsFoundInALog) {
  ExpectFound<Log>("epoch of 48 bits", "TheLargestEpochsStayApart");
  ExpectFound<Log>("epoch in a double", "TheLargestEpochsStayApart");
}

TEST(HostLimits, ABlockingLogIsFound) {
  ExpectBlockingFound<Log>("Append");
  ExpectBlockingFound<Log>("Trim");
}

class Registers final : public InVirtualTime<testing::VersionedStoreSubject>,
                        public VersionedStore {
 public:
  using Suite = testing::VersionedStoreSuite;
  explicit Registers(std::string_view mistake)
      : InVirtualTime(mistake),
        server_(mistake),
        rows_(Has("version of 64 bits") ? uint64_t{1} << 63 : 1) {}

  VersionedStore* store() override { return this; }
  bool HoldUpStore(bool held) override {
    if (Has("no hook")) return false;
    return Has("hook without effect") || server_.HoldUp(held);
  }

  void Get(std::string key, Done<VersionedValue> done) override {
    server_.Run("Get", [this, key, reply = std::move(done)]() mutable {
      rows_.Get(Stored(key), std::move(reply));
    });
  }
  void CompareAndSet(std::string key, uint64_t expected, std::string value,
                     Done<uint64_t> done) override {
    if (Has("value of 8 KiB")) value = value.substr(0, size_t{8} << 10);
    if (Has("value of 64 KiB")) value = value.substr(0, size_t{64} << 10);
    server_.Run("CompareAndSet", [this, key, expected, value,
                                  reply = std::move(done)]() mutable {
      rows_.CompareAndSet(Stored(key), expected, value, std::move(reply));
    });
  }

 private:
  std::string Stored(const std::string& key) const {
    return Has("key of 1547 bytes") ? key.substr(0, 1547) : key;
  }

  HangingStore server_;
  internal::MemoryRegisters rows_;
};

TEST(HostLimits, NarrowRegistersAreFound) {
  ExpectFound<Registers>("key of 1547 bytes", "TheLongestKeysStayApart");
  ExpectFound<Registers>("value of 8 KiB", "TheLargestLockValueIsKept");
  ExpectFound<Registers>("value of 64 KiB", "TheLargestShardTableIsKept");
  ExpectFound<Registers>("version of 64 bits", "VersionsIncrease");
}

TEST(HostLimits, BlockingRegistersAreFound) {
  ExpectBlockingFound<Registers>("CompareAndSet");
  ExpectBlockingFound<Registers>("Get");
}

TEST(HostLimits, BlockingIsNotCheckedWithoutAWorkingHook) {
  for (const char* const mistake : {"no hook", "hook without effect"}) {
    const Finding finding =
        FindingOf<Registers>(mistake, "CallsDoNotWaitForTheStore");
    EXPECT_EQ(finding.kind, Finding::kNotChecked) << mistake;
    EXPECT_THAT(finding.text, HasSubstr("HoldUpStore"));
  }
}

class Net final : public InVirtualTime<testing::TransportSubject>,
                  public Transport {
 public:
  using Suite = testing::TransportSuite;
  using InVirtualTime::InVirtualTime;

  void Serve(std::string role, Receiver receiver) override {
    receivers_[role] = std::move(receiver);
  }
  Transport* transport() override { return this; }
  size_t payload_max() const override {
    return Has("small payloads") ? 1000 : kPayloadMax;
  }

  void Send(Envelope envelope) override {
    if (Has("sender of 255 bytes"))
      envelope.from = envelope.from.substr(0, 255);
    if (Has("address of 511 bytes")) envelope.to = envelope.to.substr(0, 511);
    if (Has("payload of 1 MiB") && envelope.payload.size() > (1U << 20)) return;
    const auto receiver = receivers_.find(envelope.to);
    if (receiver != receivers_.end())
      loop().Post([=] { receiver->second(envelope); });
  }
  absl::Status CheckRoute(const std::string& from, const std::string& /*to*/,
                          size_t /*payload_size*/) const override {
    return Has("refuses long names") && from.size() > 255
               ? absl::InvalidArgumentError("the name is too long")
               : absl::OkStatus();
  }

 private:
  std::map<std::string, Receiver> receivers_;
};

TEST(HostLimits, ANarrowTransportIsFound) {
  ExpectFound<Net>("sender of 255 bytes", "CarriesTheLongestNames");
  ExpectFound<Net>("address of 511 bytes", "CarriesTheLongestNames");
  ExpectFound<Net>("payload of 1 MiB", "NeverAltersAnEnvelope");
}

TEST(HostLimits, ATransportWithLowerLimitsGetsAdvice) {
  const Finding names =
      FindingOf<Net>("refuses long names", "CarriesTheLongestNames");
  EXPECT_EQ(names.kind, Finding::kKept);
  EXPECT_THAT(names.advice, HasSubstr("names short"));
  const Finding payloads =
      FindingOf<Net>("small payloads", "NeverAltersAnEnvelope");
  EXPECT_EQ(payloads.kind, Finding::kKept);
  EXPECT_THAT(payloads.advice, HasSubstr("CheckRoute"));
}

class Loop final : public InVirtualTime<testing::ExecutorSubject>,
                   public Executor {
 public:
  using Suite = testing::ExecutorSuite;
  using InVirtualTime::InVirtualTime;

  Executor* executor() override { return this; }

  MonotonicTime Now() const override { return loop().Now(); }
  bool MayBlock() const override { return false; }
  void Post(Task task) override {
    if (!Has("queue of 65,536 tasks") || ++posts_ <= 65'536)
      loop().Post(std::move(task));
  }
  void PostAt(MonotonicTime when, Task task) override {
    if (Has("delay of 32 bits") && when > Now() &&
        when != MonotonicTime::InfiniteFuture()) {
      const auto delay = absl::ToInt64Milliseconds(when - Now()) + 1;
      when = Now() + absl::Milliseconds(In32Bits(static_cast<uint64_t>(delay)));
    }
    loop().PostAt(when, std::move(task));
  }

 private:
  int posts_ = 0;
};

TEST(HostLimits, ANarrowExecutorIsFound) {
  ExpectFound<Loop>("queue of 65,536 tasks", "AnyNumberOfTasksMayBePending");
  ExpectFound<Loop>("delay of 32 bits", "PostAtIsNeverEarly");
}

}  // namespace
}  // namespace host_limits_test
}  // namespace trivet
