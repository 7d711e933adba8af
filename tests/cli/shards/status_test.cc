// SPDX-License-Identifier: Apache-2.0
//
// `trivet shards status` on a table in SQLite.

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/shards/table_format.h"
#include "tests/cli/lock/lock_run_fixture.h"
#include "tests/shards/table_text.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/backends/open_versioned_store.h"

namespace trivet {
namespace status_test {
namespace {

using ::testing::HasSubstr;

TEST(ShardsStatusTest, ShowsNodesMovesAndMissingCopies) {
  const TempDir folder(WhereSyncsAreCheap());
  const std::string url = "sqlite://" + folder.Sub("db");
  const auto run = [&](const char* option, int status) {
    Process tool({TRIVET_TOOL, "shards", "status", url, option});
    EXPECT_EQ(tool.Status(), status);
    return tool.said();
  };
  EXPECT_THAT(run("--json", 1), HasSubstr("cannot find the file"));
  const auto store = OpenVersionedStore(url).value();
  Awaiter<absl::StatusOr<uint64_t>> version;
  store->CompareAndSet("shards", 0,
                       internal::EncodeShardTable(TableOf({"ac", "a>b"}, "c")),
                       version.Done());
  ASSERT_TRUE(version.Wait().ok());
  EXPECT_THAT(run("--table=other", 1), HasSubstr("does not exist"));
  EXPECT_THAT(run("--json", 0), HasSubstr(R"("share": 0.25)"));
  EXPECT_EQ(run("--table=shards", 0), R"(shards: 2, replicas: 2

node  state  weight  copies  leads  share
a     live   1       2       2      50%
b     live   1       0       0      0%
c     dead   1       1       0      25%

moves: 1
  shard 1: a -> b
short of copies: 2
  shard 0: 1 live
  shard 1: 1 live
)");
}

}  // namespace
}  // namespace status_test
}  // namespace trivet
