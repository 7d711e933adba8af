// SPDX-License-Identifier: Apache-2.0
//
// The store of the simulator, and a Host that runs on it.

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/embed/storage.h"
#include "trivet/testing/conformance/key_value_store_suite.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"

namespace trivet::embed {
namespace {

class SimulatedStore final : public testing::KeyValueStoreSubject {
 public:
  explicit SimulatedStore(uint64_t seed = 1,
                          const testing::FaultOptions& faults = {})
      : sim(seed, faults) {}

  KeyValueStore* store() override { return host.key_value_store("rows"); }
  bool Stop(End how) override {
    how == End::kPowerLoss ? host.PowerLoss() : host.Crash();
    return true;
  }
  absl::Status Start() override {
    host.Restart();
    return absl::OkStatus();
  }

  std::string Contents() {
    std::string text;
    const auto entries = store()->Scan("a", "z", 10);
    for (const auto& [key, value] : entries.value())
      absl::StrAppend(&text, key, value);
    return text;
  }

  testing::Simulation sim;
  testing::SimHost& host = sim.AddHost(
      "a", [](testing::SimHost&) { return std::make_shared<int>(); });
};

// The store fails only at random, so the next tests stand in for the promises
// that need a fault on demand. A host has no second process to refuse.
TEST(SimulatedStoreTest, KeepsThePromisesOfItsSuite) {
  const std::set<std::string> unchecked = {
      "ABatchIsWholeOrAbsent",        "ALargeBatchIsWholeOrAbsent",
      "EarlierDataOutlivesAPowerCut", "ARepeatSucceedsAfterAnError",
      "ARepeatOutlivesAPowerCut",     "ASecondOpenerIsRefused"};
  for (const auto& [name, finding] :
       testing::TryAll<testing::KeyValueStoreSuite>(
           [] { return std::make_unique<SimulatedStore>(); })) {
    EXPECT_EQ(finding.kind, unchecked.count(std::string(name)) > 0
                                ? testing::Finding::kNotChecked
                                : testing::Finding::kKept)
        << name << ": " << finding.text;
  }
}

TEST(SimulatedStoreTest, AnUnsyncedWriteIsWholeOrAbsentAfterAPowerCut) {
  testing::FaultOptions faults;
  faults.crash_in_append = 1;
  std::set<std::string> seen;
  for (uint64_t seed = 0; seed < 30; ++seed) {
    SimulatedStore disk(seed, faults);
    KeyValueStore* const first = disk.store();
    EXPECT_FALSE(first->WriteAndSync({{"a", "1"}, {"b", "1"}}).ok());
    disk.host.Restart();
    EXPECT_FALSE(first->WriteAndSync({{"dead", ""}}).ok());
    EXPECT_FALSE(
        disk.store()
            ->WriteAndSync({{"a", std::nullopt}, {"b", "2"}, {"c", "2"}})
            .ok());
    EXPECT_EQ(disk.Contents(), "b2c2");
    disk.host.PowerLoss();
    seen.insert(disk.Contents());
  }
  EXPECT_EQ(seen, (std::set<std::string>{"", "a1b1", "b2c2"}));
}

TEST(SimulatedStoreTest, ASyncAfterAnErrorAlsoSavesEarlierData) {
  testing::FaultOptions faults;
  faults.sync_error = 1;
  for (uint64_t seed = 0; seed < 10; ++seed) {
    SimulatedStore disk(seed, faults);
    EXPECT_FALSE(disk.store()->WriteAndSync({{"a", "1"}}).ok());
    disk.sim.Calm();
    EXPECT_TRUE(disk.store()->WriteAndSync({{"b", "2"}}).ok());
    disk.host.PowerLoss();
    EXPECT_EQ(disk.Contents(), "a1b2");
  }
}

TEST(SimulatedStoreTest, AHostMayBeDestroyedWhileItsProcessLives) {
  SimulatedStore disk;
  HostOptions options;
  options.name = "a";
  options.send = [](const std::string&, const std::string&) {};
  options.work = [](Rows& rows, const std::string& row) {
    rows.Put(row, "1");
    return std::string();
  };
  for (const char* const row : {"x", "y"}) {
    std::unique_ptr<Host> host = Host::Open(disk.store(), options).value();
    EXPECT_EQ(host->fd(), -1);
    host->CommitAsync(row, {{"a", row}}, absl::Seconds(1),
                      [&](const Host::Results& results) {
                        EXPECT_EQ(results.status(), absl::OkStatus());
                        host = nullptr;
                      });
    disk.sim.RunFor(absl::Minutes(2));
    EXPECT_EQ(host, nullptr);
  }
  EXPECT_EQ(disk.Contents(), "x1y1");
}

TEST(SimulatedStoreTest, ABlockingTransactionIsRefused) {
  SimulatedStore disk;
  const auto storage = Storage::Open(disk.store()).value();
  const absl::StatusOr<std::string> result =
      storage->Transact([](Rows&) { return std::string(); }, absl::Seconds(1));
  EXPECT_EQ(result.status().code(), absl::StatusCode::kFailedPrecondition);
}

}  // namespace
}  // namespace trivet::embed
