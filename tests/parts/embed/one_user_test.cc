// SPDX-License-Identifier: Apache-2.0
//
// A store object has one user at a time.

#include <cstddef>
#include <memory>
#include <string>
#include <type_traits>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/embed/test_store.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/stopped_host.h"
#include "trivet/parts/embed/storage.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"

namespace trivet {
namespace embed::one_user_test {
namespace {

using ::testing::HasSubstr;

struct PlainStore : KeyValueStore {
  absl::StatusOr<Value> Get(const std::string& key) override {
    return data->Get(key);
  }
  absl::StatusOr<Entries> Scan(const std::string& first, const std::string& end,
                               size_t limit) override {
    return data->Scan(first, end, limit);
  }
  absl::Status WriteAndSync(const Writes& writes) override {
    return data->WriteAndSync(writes);
  }
  size_t KeySizeMax() const override { return data->KeySizeMax(); }

  std::shared_ptr<TestStore> data = std::make_shared<TestStore>();
};
static_assert(std::is_copy_assignable_v<PlainStore>);

absl::StatusOr<std::unique_ptr<Host>> OpenHost(KeyValueStore* store) {
  HostOptions options;
  options.name = "a";
  options.work = AddToRows;
  options.send = [](const std::string& /*to*/, const std::string& /*bytes*/) {};
  return Host::Open(store, options);
}

void ExpectInUse(TestStore* store) {
  for (const absl::Status& status :
       {OpenHost(store).status(), Storage::Open(store).status(),
        StoppedHost::Open(store, "a").status()}) {
    EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
    EXPECT_THAT(status.ToString(), HasSubstr("already in use"));
  }
}

TEST(OneUserTest, EachUserExcludesAllOthersUntilItIsDestroyed) {
  TestStore store;
  std::shared_ptr<void> user = OpenHost(&store).value();
  ExpectInUse(&store);
  user = nullptr;
  user = StoppedHost::Open(&store, "a").value();
  ExpectInUse(&store);
  user = nullptr;
  user = Storage::Open(&store).value();
  ExpectInUse(&store);
}

TEST(OneUserTest, ALogThatOutlivesItsStorageKeepsTheStoreInUse) {
  TestStore store;
  auto log =
      Storage::Open(&store).value()->OpenLog("bank", /*create=*/true).value();
  ExpectInUse(&store);
  log = nullptr;
  EXPECT_EQ(Storage::Open(&store).status(), absl::OkStatus());
}

TEST(OneUserTest, AFailedOpenLeavesTheStoreFree) {
  TestStore store;
  store.fails_gets = true;
  EXPECT_TRUE(absl::IsUnavailable(OpenHost(&store).status()));
  store.fails_gets = false;
  EXPECT_EQ(OpenHost(&store).status(), absl::OkStatus());
}

TEST(OneUserTest, ACopyOfAStoreInUseIsFree) {
  PlainStore original;
  const auto user = Storage::Open(&original).value();
  PlainStore copy = original;
  copy.data = std::make_shared<TestStore>();
  EXPECT_EQ(Storage::Open(&copy).status(), absl::OkStatus());
}

// The crashed process's Host is still alive when its successor opens the store.
TEST(OneUserTest, ASimulatedCrashFreesTheStore) {
  TestStore store;
  testing::Simulation sim(1, {});
  std::vector<absl::StatusOr<std::unique_ptr<Host>>> opened;
  const auto boot = [&](testing::SimHost& /*host*/) {
    opened.push_back(OpenHost(&store));
    return std::make_shared<int>();
  };
  testing::SimHost& host = sim.AddHost("a", boot);
  sim.RunFor(absl::Seconds(1));
  host.Crash();
  host.Restart();
  sim.RunFor(absl::Seconds(1));
  sim.AddHost("rival", boot);
  sim.RunFor(absl::Seconds(1));
  ASSERT_EQ(opened.size(), 3U);
  EXPECT_EQ(opened[0].status(), absl::OkStatus());
  EXPECT_EQ(opened[1].status(), absl::OkStatus());
  EXPECT_TRUE(absl::IsFailedPrecondition(opened[2].status()));
}

}  // namespace
}  // namespace embed::one_user_test
}  // namespace trivet
