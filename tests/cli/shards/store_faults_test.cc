// SPDX-License-Identifier: Apache-2.0
//
// `trivet shards` on an etcd that is full or down.

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "tests/parts/shards/table_text.h"
#include "tests/servers/etcd_server.h"
#include "tests/support/process.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/backends/open_versioned_store.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
namespace store_faults_test {
namespace {

using ::testing::HasSubstr;

TEST(ShardsFullStoreTest, TheStatusSaysWhatTheNodesCannotReport) {
  const EtcdServer server(1, {"--quota-backend-bytes", "500000"});
  const std::string url = absl::StrCat("etcd://127.0.0.1:", server.ports()[0]);
  const auto store = OpenVersionedStore(url).value();
  const auto create = [&](const std::string& key, const std::string& value) {
    Awaiter<absl::StatusOr<uint64_t>> version;
    store->CompareAndSet(key, 0, value, version.Done());
    return version.Wait().status();
  };
  const auto status = [&] {
    Process tool({TRIVET_TOOL, "shards", "status", url});
    EXPECT_EQ(tool.Status(), 0) << tool.said();
    return tool.said();
  };
  ASSERT_EQ(create("shards", internal::EncodeShardTable(TableOf({"ab"}))),
            absl::OkStatus());
  EXPECT_THAT(status(), ::testing::Not(HasSubstr("full")));

  int fillers = 0;
  Eventually([&] {
    return absl::IsResourceExhausted(
        create(absl::StrCat(++fillers), std::string(50000, 'x')));
  });
  EXPECT_THAT(status(), ::testing::AllOf(HasSubstr("the store is full"),
                                         HasSubstr("--quota-backend-bytes")));
}

TEST(ShardsOutageTest, TheWaitForADrainOutlastsARestartOfTheStore) {
  EtcdServer server;
  const std::string url = absl::StrCat("etcd://127.0.0.1:", server.ports()[0]);
  const auto set = [&](const std::string& key, const std::string& value) {
    const auto store = OpenVersionedStore(url).value();
    Awaiter<absl::StatusOr<VersionedValue>> old;
    store->Get(key, old.Done());
    Awaiter<absl::StatusOr<uint64_t>> version;
    store->CompareAndSet(key, old.Wait().value().version, value,
                         version.Done());
    return version.Wait().status();
  };
  ASSERT_EQ(set("shards", internal::EncodeShardTable(TableOf({"ab"}))),
            absl::OkStatus());
  ASSERT_EQ(set("shards/status/a", internal::EncodeStatus({{}, 0, 1})),
            absl::OkStatus());
  Process tool({TRIVET_TOOL, "shards", "drain", url, "a", "--wait"});
  tool.AwaitSaying("a: ");
  server.Kill();
  tool.AwaitSaying("waiting: ");
  server.Start();
  internal::ShardTable drained = TableOf({"ab"});
  drained.members[0].weight = 0;
  drained.rows[0].copies = {1};
  ASSERT_EQ(set("shards", internal::EncodeShardTable(drained)),
            absl::OkStatus());
  EXPECT_EQ(tool.Status(), 0);
  EXPECT_THAT(tool.said(), HasSubstr("a has no shards left"));
}

}  // namespace
}  // namespace store_faults_test
}  // namespace trivet
