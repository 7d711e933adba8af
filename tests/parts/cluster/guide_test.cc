// SPDX-License-Identifier: Apache-2.0
//
// The callback of src/manual/data/cluster.md, and what it needs.

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <iostream>
#include <iterator>
#include <sstream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/parts/cluster/cluster_test.h"
#include "tests/parts/embed/test_store.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/rows.h"

namespace trivet::embed::cluster {
namespace {

absl::StatusOr<std::string> Book(trivet::embed::Rows& rows,
                                 const std::string& work) {
  std::string account;
  int64_t change = 0;
  std::istringstream(work) >> account >> change;
  const std::string row = account + ":balance";
  const int64_t sum = std::stoll(rows.Get(row).value_or("100")) + change;
  if (sum < 0) return absl::FailedPreconditionError("no funds");
  if (change != 0) rows.Put(row, std::to_string(sum));
  return std::to_string(sum);
}

ClusterOptions OptionsOfGuide() {
  trivet::embed::ClusterOptions options;
  options.host.name = "a";
  options.host.work = Book;
  options.groups = trivet::embed::GroupRule::FirstFields(1, ':');
  options.groups.local_prefixes = {"#node/"};
  return options;
}

using OwnServerGuideTest = ClusterTest;

TEST_F(OwnServerGuideTest, ReachesAFirstCommit) {
  options.work = OptionsOfGuide().host.work;
  groups_ = OptionsOfGuide().groups;
  Start("ab");
  Cluster* const node = &At('a');
  const trivet::embed::NodeList list = {1, {{"a", 1}, {"b", 1}}};
  node->SetNodesAsync(
      list, absl::InfiniteDuration(),
      [](const absl::Status& set) { std::cout << set << "\n"; });
  // [commit]
  node->CommitAsync(
      "payment-17", {{"alice", "alice -30"}, {"bob", "bob 30"}},
      absl::Seconds(30),
      [](const absl::StatusOr<std::vector<std::string>>& balances) {
        std::cout << balances.status() << "\n";
      });
  // [/commit]
  RunUntil([&] { return TextOf(Read({"bob", "bob 0"})) == "130"; });
  node->ReadAsync({"alice", "alice 0"}, absl::Seconds(5),
                  [](const absl::StatusOr<std::string>& balance) {
                    if (balance.ok()) std::cout << *balance << "\n";
                  });
  EXPECT_EQ(TextOf(Read({"alice", "alice 0"})), "70");
}

TEST_F(OwnServerGuideTest, TheExamplesGlueHasUnder100Lines) {
  std::ifstream file("examples/15_own_server/glue.h");
  ASSERT_TRUE(file.is_open());
  EXPECT_LT(std::count(std::istreambuf_iterator<char>(file), {}, '\n'), 100);
}

}  // namespace
}  // namespace trivet::embed::cluster
