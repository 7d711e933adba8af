// SPDX-License-Identifier: Apache-2.0
//
// The house rules, held against the tree as it is.

#include <gtest/gtest.h>

#include <cstddef>
#include <set>
#include <string>

#include "tests/tidy/rules.h"
#include "tests/tidy/source.h"

namespace trivet {
namespace tidy {
namespace {

const Tree& TheTree() {
  static const Tree tree = ReadTree();
  return tree;
}

template <typename Rule>
std::string NameOf(const testing::TestParamInfo<Rule>& info) {
  return std::string(info.param.name);
}

class FileRuleTest : public testing::TestWithParam<FileRule> {};

TEST_P(FileRuleTest, HoldsInEveryFile) {
  Violations violations;
  for (const auto& entry : TheTree()) {
    const Violations more = GetParam().check(entry.second);
    violations.insert(violations.end(), more.begin(), more.end());
  }
  EXPECT_TRUE(violations.empty()) << ToString(violations);
}

INSTANTIATE_TEST_SUITE_P(HouseRules, FileRuleTest,
                         testing::ValuesIn(FileRules()), NameOf<FileRule>);

class TreeRuleTest : public testing::TestWithParam<TreeRule> {};

TEST_P(TreeRuleTest, HoldsInTheTree) {
  const Violations violations = GetParam().check(TheTree());
  EXPECT_TRUE(violations.empty()) << ToString(violations);
}

INSTANTIATE_TEST_SUITE_P(HouseRules, TreeRuleTest,
                         testing::ValuesIn(TreeRules()), NameOf<TreeRule>);

TEST(TidyTest, ErrorsCanNameEachRunbookAndNoOtherPage) {
  std::set<std::string> named = {"src/manual/runbooks/index.md"};
  ForEachMatch(TheTree().at("src/internal/runbooks.h").text, "= \"[a-z-]+\";",
               [&](size_t, const std::string& match) {
                 named.insert("src/manual/runbooks/" +
                              match.substr(3, match.size() - 5) + ".md");
               });
  std::set<std::string> pages;
  for (const auto& [path, source] : TheTree()) {
    if (source.IsBelow("src/manual/runbooks")) pages.insert(path);
  }
  EXPECT_EQ(named, pages);
}

// A rule that is shown no file holds of nothing.
TEST(TidyTest, TheTreeIsReallyRead) {
  EXPECT_EQ(TheTree().count("include/trivet/config.h"), 1u);
  EXPECT_EQ(TheTree().count("src/host/monotonic_time.cc"), 1u);
  EXPECT_EQ(TheTree().count("tests/tidy/tree_test.cc"), 1u);
}

}  // namespace
}  // namespace tidy
}  // namespace trivet
