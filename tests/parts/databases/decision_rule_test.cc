// SPDX-License-Identifier: Apache-2.0

#include "src/parts/databases/decision_rule.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "gtest/gtest.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace decision_rule_test {
namespace {

using internal::Evidence;
using internal::Ruling;

TEST(DecisionRuleTest, RulesOnEveryKindOfEvidence) {
  constexpr Ruling kAbort = Ruling::kAbort;
  constexpr Ruling kLost = Ruling::kRowsLost;
  constexpr Ruling kDeleted = Ruling::kDecisionDeleted;
  constexpr Ruling kFormer = Ruling::kFormerPrimary;
  constexpr Ruling kOther = Ruling::kOtherTable;
  struct Line {
    bool is_own_table;
    uint64_t then;
    uint64_t now;
    std::array<Ruling, 4> without_row;  // No span, no rows, begun, ended.
  };
  for (const Line& line : {
           Line{true, 2, 2, {kAbort, kLost, kAbort, kDeleted}},
           Line{true, 0, 0, {kAbort, kLost, kAbort, kDeleted}},
           Line{true, 2, 3, {kAbort, kAbort, kAbort, kDeleted}},
           Line{true, 0, 1, {kAbort, kAbort, kAbort, kDeleted}},
           Line{true, 2, 0, {kAbort, kLost, kAbort, kDeleted}},
           Line{true, 2, 1, {kFormer, kFormer, kFormer, kFormer}},
           Line{false, 2, 1, {kFormer, kFormer, kFormer, kFormer}},
           Line{false, 2, 2, {kOther, kOther, kOther, kOther}},
           Line{false, 2, 3, {kOther, kOther, kOther, kOther}},
       }) {
    for (size_t span = 0; span < line.without_row.size(); ++span) {
      SCOPED_TRACE(::testing::Message()
                   << line.then << " to " << line.now << ", span " << span);
      Evidence evidence = {std::nullopt, line.is_own_table,
                           static_cast<Evidence::Span>(span), line.then,
                           line.now};
      EXPECT_EQ(RuleOn(evidence), line.without_row[span]);
      evidence.row = Decision::kCommit;
      EXPECT_EQ(RuleOn(evidence), Ruling::kCommit);
      evidence.row = Decision::kAbort;
      EXPECT_EQ(RuleOn(evidence), kAbort);
    }
  }
}

}  // namespace

}  // namespace decision_rule_test
}  // namespace trivet
