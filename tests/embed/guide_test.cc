// SPDX-License-Identifier: Apache-2.0
//
// The code of src/manual/transactions/own-server.md.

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
#include "tests/embed/hosts.h"
#include "trivet/embed.h"

namespace trivet {
namespace embed {

namespace {

// [work]
absl::StatusOr<std::string> Book(trivet::embed::Rows& rows,
                                 const std::string& work) {
  std::string account;
  int64_t change = 0;
  std::istringstream(work) >> account >> change;
  const int64_t sum = std::stoll(rows.Get(account).value_or("100")) + change;
  if (sum < 0) return absl::FailedPreconditionError("no funds");
  rows.Put(account, std::to_string(sum));
  return std::to_string(sum);
}
// [/work]

TEST(OwnServerGuideTest, ReachesAFirstCommit) {
  // [options]
  trivet::embed::HostOptions options;
  options.name = "a";
  options.work = Book;
  // [/options]
  Hosts nodes;
  nodes.options.work = options.work;
  nodes.OpenAll();
  Host* const host = &nodes[options.name];
  // [commit]
  host->RunOnceAsync(
      "payment-17", {{"a", "alice -30"}, {"b", "bob 30"}}, absl::Seconds(30),
      [](const absl::StatusOr<std::vector<std::string>>& balances) {
        std::cout << balances.status() << "\n";
      });
  // [/commit]
  nodes.RunUntil([&] { return nodes.store("b").Copy()["bob"] == "130"; });
  // [read]
  host->TransactAsync(
      [](trivet::embed::Rows& rows) { return rows.Get("alice").value_or(""); },
      absl::Seconds(5),
      [](const absl::StatusOr<std::string>& balance) {
        if (balance.ok()) std::cout << *balance << "\n";
      });
  // [/read]
  EXPECT_EQ(nodes.Read("a", "alice"), "70");
}

TEST(OwnServerGuideTest, TheExamplesGlueHasUnder100Lines) {
  std::ifstream file("examples/15_own_server/glue.h");
  ASSERT_TRUE(file.is_open());
  EXPECT_LT(std::count(std::istreambuf_iterator<char>(file), {}, '\n'), 100);
}

}  // namespace

}  // namespace embed
}  // namespace trivet
