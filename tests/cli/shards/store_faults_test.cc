// SPDX-License-Identifier: Apache-2.0
//
// `trivet shards status` on an etcd that has reached its quota.

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/shards/table_format.h"
#include "tests/servers/etcd_server.h"
#include "tests/shards/table_text.h"
#include "tests/support/process.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/backends/open_versioned_store.h"

namespace trivet {
namespace full_store_test {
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

}  // namespace
}  // namespace full_store_test
}  // namespace trivet
