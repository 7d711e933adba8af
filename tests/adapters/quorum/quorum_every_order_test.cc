// SPDX-License-Identifier: Apache-2.0
//
// What the answers of 3, 4 and 5 members come to, whatever each says, in every
// order.

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/quorum/quorum_fixture.h"
#include "tests/adapters/quorum/scripted_member.h"

namespace trivet {
namespace {

enum class Kind { kGrant, kRefusal, kError, kSilence };

Reply ReplyOf(Kind kind) {
  return kind == Kind::kGrant     ? Granted()
         : kind == Kind::kRefusal ? Refused()
                                  : Failed();
}

// One answer or silence of each member, and in which order they come.
struct Order {
  std::vector<Kind> kinds;
  std::vector<size_t> turns;  // Of members that are not silent.
};

std::vector<Order> EveryOrder(size_t count) {
  std::vector<Order> orders;
  const size_t all = size_t{1} << (2 * count);
  for (size_t code = 0; code < all; ++code) {
    Order order;
    for (size_t i = 0; i < count; ++i) {
      order.kinds.push_back(static_cast<Kind>((code >> (2 * i)) % 4));
      if (order.kinds.back() != Kind::kSilence) order.turns.push_back(i);
    }
    do {
      orders.push_back(order);
    } while (std::next_permutation(order.turns.begin(), order.turns.end()));
  }
  return orders;
}

// What the answers of the first `told` turns come to; nothing: it is open.
std::optional<Kind> OutcomeOf(const Order& order, size_t told,
                              bool can_be_refused = true) {
  const auto count = [&](Kind kind) {
    return static_cast<size_t>(std::count_if(
        order.turns.begin(), order.turns.begin() + static_cast<int>(told),
        [&](size_t member) { return order.kinds[member] == kind; }));
  };
  const size_t all = order.kinds.size();
  // Whether so many are more than half of all.
  const auto most = [all](size_t some) { return 2 * some > all; };
  if (most(count(Kind::kGrant))) return Kind::kGrant;
  if (!most(all - count(Kind::kRefusal))) return Kind::kRefusal;
  const size_t open = all - told;
  if (can_be_refused && !most(all - count(Kind::kRefusal) - open)) {
    return std::nullopt;
  }
  if (!most(all - count(Kind::kRefusal) - count(Kind::kError))) {
    return Kind::kError;
  }
  return std::nullopt;
}

void ExpectOutcome(const Told& told, std::optional<Kind> outcome) {
  EXPECT_EQ(told.IsOpen(), !outcome.has_value());
  EXPECT_EQ(told.IsGrant(), outcome == Kind::kGrant);
  EXPECT_EQ(told.IsRefusal(), outcome == Kind::kRefusal);
  EXPECT_EQ(told.IsUnknown(), outcome == Kind::kError);
}

class EveryOrderTest : public QuorumFixture,
                       public ::testing::WithParamInterface<size_t> {
 protected:
  // Gives the answers, and then lets the deadline pass. What was granted.
  bool Play(const Order& order, const Told& told) {
    std::optional<Kind> outcome;
    for (size_t turn = 0; turn <= order.turns.size(); ++turn) {
      if (!outcome.has_value()) outcome = OutcomeOf(order, turn);
      ExpectOutcome(told, outcome);
      if (turn == order.turns.size()) break;
      const size_t member = order.turns[turn];
      ScriptedMember::Answer(&members_[member]->asked[asked_],
                             ReplyOf(order.kinds[member]));
    }
    executor_.AdvanceBy(kPatience - absl::Nanoseconds(1));
    ExpectOutcome(told, outcome);
    executor_.AdvanceBy(absl::Nanoseconds(1));
    ExpectOutcome(told, outcome.value_or(Kind::kError));
    return outcome == Kind::kGrant;
  }

  size_t asked_ = 0;  // Which question to each member is played.
};

TEST_P(EveryOrderTest, OfAnAcquire) {
  for (const Order& order : EveryOrder(GetParam())) {
    Make(GetParam());
    const ToldPtr told = Acquire();
    const bool granted = Play(order, *told);
    for (size_t i = 0; i < members_.size(); ++i) {
      ScriptedMember& member = *members_[i];
      // Whatever it answered, also that it failed, or later than the others.
      const bool answered = order.kinds[i] != Kind::kSilence;
      EXPECT_EQ(member.Count(Op::kRelease), answered && !granted ? 1 : 0);
      if (answered) continue;
      ScriptedMember::Answer(&member.asked.front(), Granted());
      EXPECT_EQ(member.Count(Op::kRelease), granted ? 0 : 1);
    }
    for (const auto& member : members_) {
      const std::string& id = member->asked.front().key.lease_id;
      for (const auto& asked : member->asked) EXPECT_EQ(asked.key.lease_id, id);
    }
    EXPECT_EQ(told->times, 1);
    if (HasFailure()) return;
  }
}

TEST_P(EveryOrderTest, OfARenewal) {
  for (const Order& order : EveryOrder(GetParam())) {
    Make(GetParam());
    Hold();
    const ToldPtr told = Renew();
    asked_ = 1;
    const bool renewed = Play(order, *told);
    for (size_t i = 0; i < members_.size(); ++i) {
      const bool is_regained = renewed && order.kinds[i] == Kind::kRefusal;
      EXPECT_EQ(members_[i]->Count(Op::kAcquire), is_regained ? 2 : 1);
    }
    EXPECT_EQ(Count(Op::kRelease), 0);
    if (HasFailure()) return;
  }
}

TEST_P(EveryOrderTest, OfARelease) {
  for (Order& order : EveryOrder(GetParam())) {
    Make(GetParam());
    Hold();
    const ToldPtr told = Release();
    asked_ = 1;
    // Who has nothing to release has released it.
    const Order asked = order;
    for (Kind& kind : order.kinds) {
      if (kind == Kind::kRefusal) kind = Kind::kGrant;
    }
    for (size_t turn = 0; turn < order.turns.size(); ++turn) {
      const size_t member = order.turns[turn];
      ScriptedMember::Answer(&members_[member]->asked[1],
                             ReplyOf(asked.kinds[member]));
      ExpectOutcome(*told, OutcomeOf(order, turn + 1, false));
    }
    executor_.AdvanceBy(kPatience);
    ExpectOutcome(
        *told,
        OutcomeOf(order, order.turns.size(), false).value_or(Kind::kError));
    if (HasFailure()) return;
  }
}

INSTANTIATE_TEST_SUITE_P(, EveryOrderTest, ::testing::Values(3, 4, 5),
                         [](const auto& suite) {
                           return "Of" + std::to_string(suite.param);
                         });

}  // namespace
}  // namespace trivet
