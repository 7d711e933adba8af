// SPDX-License-Identifier: Apache-2.0

#include "tests/parts/cluster/sim/list_checker.h"

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/testing/violations.h"

namespace trivet::embed {
namespace {

class ListCheckerTest : public ::testing::Test {
 protected:
  using Lists = std::vector<std::string>;

  // Adds a call that takes one second. Each of `parts` is a verb and a row.
  void Add(int second, const std::string& key, const Lists& parts,
           const Cluster::Results& results) {
    RecordedRequest& request = history_.requests[key];
    request.parts.clear();
    for (const std::string& part : parts)
      request.parts.push_back({part.substr(1), absl::StrCat(part, " ", key)});
    request.calls.push_back(
        {absl::Seconds(second), absl::Seconds(second + 1), results});
  }

  // Returns the first broken property, or "".
  std::string Broken(std::map<std::string, std::string> final_lists) {
    history_.final_lists = std::move(final_lists);
    history_.late_commit_max = absl::Seconds(5);
    testing::Violations violations;
    CheckLists(history_, &violations);
    const std::string text = violations.ToString();
    return text.substr(0, text.find(':'));
  }

  const absl::Status unknown_ = absl::DeadlineExceededError("");
  const absl::Status refused_ = absl::FailedPreconditionError("");
  ListHistory history_;
};

TEST_F(ListCheckerTest, AKeyCountsOnceInAllItsRowsOrInNone) {
  Add(0, "a", {"+x", "+y"}, unknown_);
  EXPECT_EQ(Broken({}), "");
  EXPECT_EQ(Broken({{"x", "a"}, {"y", "a"}}), "");
  EXPECT_EQ(Broken({{"x", "a"}}), "atomic");
  EXPECT_EQ(Broken({{"x", "a a"}, {"y", "a"}}), "once");
}

TEST_F(ListCheckerTest, FindsALostWriteAndADirtyRead) {
  Add(0, "a", {"+x"}, Lists{"a"});
  EXPECT_EQ(Broken({}), "atomic");
  Add(0, "r", {"?x"}, Lists{"a b"});
  EXPECT_EQ(Broken({{"x", "a"}}), "result");
}

TEST_F(ListCheckerTest, FindsAStaleRead) {
  Add(0, "a", {"+x"}, Lists{"a"});
  Add(0, "r", {"?x"}, Lists{""});
  EXPECT_EQ(Broken({{"x", "a"}}), "");
  Add(2, "s", {"?x"}, Lists{""});
  EXPECT_EQ(Broken({{"x", "a"}}), "order");
}

TEST_F(ListCheckerTest, FindsWriteSkew) {
  Add(0, "a", {"+x", "?y"}, Lists{"a", ""});
  Add(0, "b", {"+y", "?x"}, Lists{"b", ""});
  EXPECT_EQ(Broken({{"x", "a"}, {"y", "b"}}), "order");
}

TEST_F(ListCheckerTest, ACallThatHasTimedOutMayNotCommitLate) {
  Add(0, "a", {"+x"}, unknown_);
  Add(2, "r", {"?x"}, Lists{""});
  EXPECT_EQ(Broken({{"x", "a"}}), "order");
}

TEST_F(ListCheckerTest, ACancelledCallMayCommitLateButNotTooLate) {
  Add(0, "a", {"+x"}, absl::CancelledError(""));
  Add(5, "r", {"?x"}, Lists{""});
  EXPECT_EQ(Broken({{"x", "a"}}), "");
  Add(7, "s", {"?x"}, Lists{""});
  EXPECT_EQ(Broken({{"x", "a"}}), "order");
}

TEST_F(ListCheckerTest, ARefusalNeedsACauseAndHasNoEffect) {
  Add(2, "c", {"%x"}, refused_);
  EXPECT_EQ(Broken({}), "refusal");
  Add(0, "a", {"+x"}, Lists{"a"});
  Add(2, "b", {"+x"}, Lists{"a b"});
  EXPECT_EQ(Broken({{"x", "a b"}}), "");
  EXPECT_EQ(Broken({{"x", "a b c"}}), "refusal");
  Add(4, "c", {"%x"}, unknown_);
  EXPECT_EQ(Broken({{"x", "a b c"}}), "refusal");
}

}  // namespace
}  // namespace trivet::embed
