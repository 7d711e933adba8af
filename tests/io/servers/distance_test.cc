// SPDX-License-Identifier: Apache-2.0
//
// Every network store with default options, at a round trip of 300 ms.

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/servers/far_store.h"
#include "tests/servers/redis_server.h"
#include "tests/support/partition_owners.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lease_set.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/parts/locks/partitions.h"

namespace trivet {
namespace distance_test {
namespace {

class DistanceTest : public ::testing::TestWithParam<const char*> {
 protected:
  const FarStore store_{GetParam(), std::chrono::milliseconds(300)};
};

absl::Status NoWork(const HeldLock& /*held*/) { return absl::OkStatus(); }

TEST_P(DistanceTest, TheDefaultsWork) {
  const auto locks = Locks::Open(store_.url()).value();
  const absl::StatusOr<std::optional<Lease>> first = locks->TryLock("first");
  ASSERT_EQ(first.status(), absl::OkStatus());
  // NOLINTNEXTLINE(bugprone-unchecked-optional-access): it fails the test.
  const Lease& lease = first->value();
  EXPECT_FALSE(
      Locks::Open(store_.url()).value()->TryLock("first").value().has_value());
  // Each try may overtake the release of the one before it.
  for (int i = 0; i < 3; ++i)
    EXPECT_TRUE(locks->TryLock("again").value().has_value());
  EXPECT_EQ(locks->RunLocked("catalog#shared", kPatience, NoWork),
            absl::OkStatus());
  EXPECT_EQ(
      locks->RunOncePer("job", absl::Hours(1), absl::ZeroDuration(), NoWork)
          .status(),
      absl::OkStatus());

  // These keep every connection busy for longer than a ttl.
  for (int i = 0; i < 300; ++i)
    locks->client()->LockAsync(absl::StrCat("other", i % 100), kPatience,
                               [](const auto&) {});
  LetTimePass(LeaseOptions().ttl + absl::Seconds(1));
  EXPECT_EQ(lease.CheckHeld(), absl::OkStatus());
}

// Without the wait, the backend's end would fail the releases that it has not
// sent yet.
TEST_P(DistanceTest, ABackendFinishesTheReleasesOfADestroyedClient) {
  const std::string& url = store_.url();
  const auto executor = ThreadExecutor::Create({1}).value();
  LockClientOptions options;
  options.lease.request_timeout = absl::Seconds(20);
  const std::vector<std::string> names = {"a", "b", "c", "d", "e", "f"};
  {
    const auto backend = OpenLockBackend(url, executor.get()).value();
    const auto client =
        LockClient::Create(executor.get(), backend.get(), "me", options)
            .value();
    ASSERT_EQ(LockAll(client.get(), names, kPatience).status(),
              absl::OkStatus());
  }
  const auto next = Locks::Open(url).value();
  for (const std::string& name : names)
    EXPECT_TRUE(next->TryLock(name).value().has_value()) << name;
}

TEST_P(DistanceTest, PartitionsFollowTheLiveProcesses) {
  PartitionOwners owners;
  const auto first = Locks::Open(store_.url()).value();
  const auto second = Locks::Open(store_.url()).value();
  const auto a =
      Partitions::Start(first.get(), "mail", 6, owners.WorkOf('a')).value();
  ASSERT_TRUE(owners.Await({{'a', 6}}));
  const auto b =
      Partitions::Start(second.get(), "mail", 6, owners.WorkOf('b')).value();
  ASSERT_TRUE(owners.Await({{'a', 3}, {'b', 3}}));
  first->RequestStop();
  EXPECT_TRUE(owners.Await({{'b', 6}}));
}

using ListedDistanceTest = DistanceTest;

// At first, the distant server is as silent as the hung one.
TEST_P(ListedDistanceTest, OneTryGetsPastAHungServer) {
  RedisServer hung;
  hung.Pause();
  std::string url = store_.url();
  url.insert(url.find("127.0.0.1:"),
             absl::StrCat("127.0.0.1:", hung.port(), ","));
  for (int i = 0; i < 3; ++i) {  // Some stores choose the first one at random.
    EXPECT_EQ(Locks::Open(url).value()->TryLock(absl::StrCat(i)).status(),
              absl::OkStatus());
  }
}

INSTANTIATE_TEST_SUITE_P(Stores, ListedDistanceTest,
                         ::testing::Values("Postgres", "Etcd", "ZooKeeper",
                                           "MariaDb"),
                         [](const auto& store) { return store.param; });
INSTANTIATE_TEST_SUITE_P(Stores, DistanceTest,
                         ::testing::ValuesIn(FarStore::kNames),
                         [](const auto& store) { return store.param; });

}  // namespace
}  // namespace distance_test
}  // namespace trivet
