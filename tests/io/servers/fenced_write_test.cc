// SPDX-License-Identifier: Apache-2.0
//
// EtcdFence and ZooKeeperFence on real servers.

#include <array>
#include <atomic>
#include <cstdint>
#include <fstream>
#include <optional>
#include <string>
#include <thread>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/zookeeper_servers.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/etcd/etcd_fence.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/adapters/zookeeper/zookeeper_fence.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
namespace fenced_write_test {
namespace {

using ::testing::HasSubstr;

struct OnEtcd {
  auto Open() const {
    EtcdOptions options;
    options.endpoints = {absl::StrCat("127.0.0.1:", server.ports()[0])};
    options.answer_timeout = kPatience;
    return EtcdFence::Open(options).value();
  }
  EtcdServer server;
};

struct OnZooKeeper {
  auto Open() const {
    ZooKeeperOptions options;
    options.servers = {absl::StrCat("127.0.0.1:", server.port())};
    return ZooKeeperFence::Open(options).value();
  }
  ZooKeeperServers server;
};

template <typename On>
struct FencedWriteTest : ::testing::Test, On {};
using Stores = ::testing::Types<OnEtcd, OnZooKeeper>;
TYPED_TEST_SUITE(FencedWriteTest, Stores);

TYPED_TEST(FencedWriteTest, ARefusedWriteChangesNothing) {
  const auto store = this->Open();
  const std::string bytes("a\0\xff", 3);
  ASSERT_EQ(store->Write("/f", {1, 9}, {{"/a", "9"}, {"/a/b", ""}}),
            absl::OkStatus());
  ASSERT_EQ(store->Write("/f", {1, 10}, {{"/a", bytes}}), absl::OkStatus());
  const EtcdFence::Changes wipe = {
      {"/a", std::nullopt}, {"/a/b", std::nullopt}, {"/none", std::nullopt}};
  EXPECT_TRUE(absl::IsFailedPrecondition(store->Write("/f", {1, 9}, wipe)));
  EXPECT_TRUE(absl::IsAborted(store->Write("/f", {2, 11}, wipe)));
  EXPECT_TRUE(absl::IsInvalidArgument(store->Write("/f", {1, 0}, wipe)));
  EXPECT_TRUE(absl::IsInvalidArgument(store->Write("/a", {1, 11}, wipe)));
  EXPECT_TRUE(absl::IsDataLoss(store->Write("/a", {1, 11}, {})));
  EXPECT_EQ(store->Read("/a").value(), bytes);
  EXPECT_EQ(store->Read("/a/b").value(), "");
  EXPECT_EQ(store->Write("/f", {1, 10}, wipe), absl::OkStatus());
  EXPECT_EQ(store->Read("/a").value(), std::nullopt);
}

TYPED_TEST(FencedWriteTest, TheLargestWriteWorksAndStoresTheGoldenFence) {
  const auto store = this->Open();
  const FencingToken token = {UINT64_MAX, (uint64_t{1} << 63) + 1};
  EtcdFence::Changes changes;
  for (int i = 100; i < 200; ++i) {
    changes[absl::StrCat("/", i)] = std::string(i == 100 ? 9'994 : 9'996, 'x');
  }
  EXPECT_THAT(store->Write("/ff", token, changes).ToString(),
              HasSubstr("1000001 bytes"));
  EXPECT_EQ(store->Write("/f", token, changes), absl::OkStatus());
  std::string golden;
  std::ifstream("tests/golden/fence_value_v1.txt") >> golden;
  EXPECT_EQ(store->Read("/f").value(), golden);
  EXPECT_TRUE(absl::IsFailedPrecondition(
      store->Write("/f", {token.generation, token.value - 1}, {})));
}

// Fails if the check and the write are not one transaction.
TYPED_TEST(FencedWriteTest, NoStaleWriteSlipsInBehindANewerOne) {
  std::atomic<uint64_t> last{0};
  std::atomic<int> admitted{0};
  std::array<std::thread, 4> writers;
  for (std::thread& writer : writers) {
    writer = std::thread([&, store = this->Open()] {
      for (int i = 0; i < 100; ++i) {
        const uint64_t token = ++last;
        for (int again = 0; again < 2; ++again) {
          const absl::Status status =
              store->Write("/f", {0, token}, {{"/data", absl::StrCat(token)}});
          if (absl::IsFailedPrecondition(status)) break;
          ASSERT_EQ(status, absl::OkStatus());
          ASSERT_GE(std::stoull(store->Read("/data")->value_or("0")), token);
          ++admitted;
        }
      }
    });
  }
  for (std::thread& writer : writers) writer.join();
  EXPECT_GT(admitted, 0);
  EXPECT_EQ(this->Open()->Read("/data").value(), "400");
}

TEST(ZooKeeperFenceTest, NamesTheNodeThatBreaksTheTree) {
  const OnZooKeeper on;
  const auto store = on.Open();
  const auto write = [&](const ZooKeeperFence::Changes& changes) {
    return store->Write("/a/fence", {0, 1}, changes).ToString();
  };
  EXPECT_THAT(write({{"/a", ""}, {"/x/y", ""}}),
              HasSubstr("\"/x/y\" has no parent"));
  EXPECT_EQ(store->Read("/a").value(), std::nullopt);
  EXPECT_THAT(write({{"a", ""}}), HasSubstr("\"a\" is invalid"));
  EXPECT_EQ(write({{"/a", ""}}), "OK");
  EXPECT_THAT(write({{"/a", std::nullopt}}), HasSubstr("\"/a\" has children"));
}

}  // namespace
}  // namespace fenced_write_test
}  // namespace trivet
