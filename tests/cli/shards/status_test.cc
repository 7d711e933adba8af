// SPDX-License-Identifier: Apache-2.0
//
// `trivet shards` on a table in SQLite.

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/table_format.h"
#include "tests/parts/shards/table_text.h"
#include "tests/support/process.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/backends/open_versioned_store.h"

namespace trivet {
namespace status_test {
namespace {

using ::testing::HasSubstr;

struct ShardsToolTest : ::testing::Test {
  std::string Run(const char* verb, const char* argument, int status) {
    Process tool({TRIVET_TOOL, "shards", verb, url, argument});
    EXPECT_EQ(tool.Status(), status);
    return tool.said();
  }
  void Store(const std::string& key, const std::string& value) {
    const auto store = OpenVersionedStore(url).value();
    Awaiter<absl::StatusOr<uint64_t>> version;
    store->CompareAndSet(key, 0, value, version.Done());
    ASSERT_TRUE(version.Wait().ok());
  }

  const TempDir folder{WhereSyncsAreCheap()};
  const std::string url = "sqlite://" + folder.Sub("db");
};

TEST_F(ShardsToolTest, ShowsNodesMovesAndMissingCopies) {
  EXPECT_THAT(Run("status", "--json", 1),
              HasSubstr("does not exist; check the URL"));
  Store("shards", internal::EncodeShardTable(TableOf({"ac", "a>b"}, "c")));
  Store("shards/status/a", internal::EncodeStatus({{}, 0, 1}));
  Store("shards/status/b", internal::EncodeStatus({{}, 0, 2}));
  EXPECT_THAT(Run("status", "--table=other", 1), HasSubstr("does not exist"));
  EXPECT_THAT(Run("status", "--json", 0), HasSubstr(R"("share": 0.25)"));
  EXPECT_EQ(Run("status", "--table=shards", 0), R"(shards: 2, replicas: 2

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

TEST_F(ShardsToolTest, ShowsZonesAndCrowdedShards) {
  Store("shards", internal::EncodeShardTable(TableOf({"ac", "ab", "ba"})));
  Store("shards/zones", internal::EncodeZones({{"a", "east"}, {"b", "east"}}));
  EXPECT_THAT(
      Run("status", "--table=shards", 0),
      ::testing::AllOf(HasSubstr("50%    east\n"), HasSubstr("%  -\n"),
                       HasSubstr("crowded in a zone: 2\n  shards 1 2\n"),
                       HasSubstr("c: has no zone")));
  EXPECT_THAT(Run("status", "--json", 0),
              ::testing::AllOf(HasSubstr(R"("zone": "east")"),
                               HasSubstr("\"crowded\": [\n    1,\n    2\n")));
}

TEST_F(ShardsToolTest, ShowsWhatIsStuckAndEscapesIt) {
  Store("shards", internal::EncodeShardTable(TableOf({"ab", "c"}, "c")));
  for (const char* const key : {"shards/status/a", "shards/status/b"}) {
    Store(key, internal::EncodeStatus(
                   {{}, 0, 1, 0, {{"host_error", "x\x1b[2J\xff"}}}));
  }
  EXPECT_THAT(Run("status", "--table=shards", 0),
              ::testing::AllOf(HasSubstr("1 shard waits for one of: c\n"),
                               HasSubstr(R"(  a b: x\x1b[2J\xff)")));
  EXPECT_THAT(Run("status", "--json", 0), HasSubstr(R"("kind": "host_error")"));
}

TEST_F(ShardsToolTest, AsksForNoDiskIfShardsBeginAnew) {
  auto table = TableOf({"ab", "c"}, "c");
  table.begin_anew = true;
  Store("shards", internal::EncodeShardTable(table));
  EXPECT_THAT(Run("status", "--table=shards", 0),
              ::testing::AllOf(HasSubstr("start anew on any live node"),
                               ::testing::Not(HasSubstr("accept"))));
}

TEST_F(ShardsToolTest, RefusesOrdersThatCouldNotWork) {
  Store("shards", internal::EncodeShardTable(TableOf({"ab", "c"}, "c")));
  for (const char* const verb : {"accept", "drain", "undrain"})
    EXPECT_THAT(Run(verb, "x", 1), HasSubstr(R"(the table has no node "x")"));
  EXPECT_THAT(Run("accept", "a", 1), HasSubstr("no shard waits"));
  EXPECT_THAT(Run("drain", "a", 1), HasSubstr("takes no orders"));
  EXPECT_THAT(Run("accept", "c", 0), HasSubstr("c will join once"));
}

TEST_F(ShardsToolTest, CreatesATableOnce) {
  EXPECT_THAT(Run("create", "--copies=4", 1), HasSubstr("replicas"));
  EXPECT_THAT(Run("create", "--copies=3", 0), HasSubstr("shards=4096"));
  EXPECT_THAT(Run("create", "--copies=3", 1), HasSubstr("exists already"));
  EXPECT_THAT(Run("recover", "--gone=a", 1), HasSubstr("no node has raised"));
  EXPECT_THAT(Run("recover", "--cluster=x", 1), HasSubstr("16 hexadecimal"));
  EXPECT_THAT(Run("can-stop", "a", 1), HasSubstr("has no node"));
  EXPECT_THAT(Run("set-copies", "2", 0), HasSubstr("is now 2"));
  EXPECT_THAT(Run("status", "--table=shards", 0), HasSubstr("replicas: 2"));
}

TEST_F(ShardsToolTest, ShowsAnAlarmInPlaceOfTheTable) {
  Store("shards/head",
        internal::EncodeHead({1, 1, 3, "it is\x1b missing", {"a"}}));
  EXPECT_THAT(
      Run("status", "--table=shards", 0),
      ::testing::AllOf(HasSubstr("ALARM: "), HasSubstr(R"(is\x1b missing)"),
                       HasSubstr("answered: a\n")));
  EXPECT_THAT(Run("status", "--json", 0),
              HasSubstr(R"("alarm": "the cluster)"));
  EXPECT_THAT(Run("accept", "a", 1), HasSubstr("trivet shards recover"));
}

}  // namespace
}  // namespace status_test
}  // namespace trivet
