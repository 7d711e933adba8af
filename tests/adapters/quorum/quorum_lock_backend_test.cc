// SPDX-License-Identifier: Apache-2.0
//
// What is QuorumLockBackend's own: what it grants, and what it releases.

#include "trivet/adapters/quorum/quorum_lock_backend.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/internal/status.h"
#include "src/lock/grace_period.h"
#include "tests/adapters/quorum/quorum_fixture.h"
#include "tests/adapters/quorum/scripted_member.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

class QuorumLockBackendTest : public QuorumFixture {};

// --- Grants ------------------------------------------------------------------

TEST_F(QuorumLockBackendTest, AsksAllAtOnceForTheSame) {
  const MonotonicTime deadline = executor_.Now() + kPatience;
  Acquire("a", absl::Seconds(7));
  for (const auto& member : members_) {
    ASSERT_EQ(member->asked.size(), 1);
    const ScriptedMember::Asked& asked = member->asked.front();
    EXPECT_EQ(asked.key.lock, "lock");
    EXPECT_EQ(asked.key.owner, "me");
    EXPECT_EQ(asked.key.lease_id, members_[0]->asked[0].key.lease_id);
    EXPECT_EQ(asked.ttl, absl::Seconds(7));
    EXPECT_EQ(asked.deadline, deadline);
  }
}

TEST_F(QuorumLockBackendTest, GrantsTheShortestTtlOfTheMajority) {
  const ToldPtr told = Acquire();
  members_[2]->Answer(Granted(absl::Seconds(30)));
  executor_.AdvanceBy(absl::Seconds(1));  // Counts from the request all along.
  members_[0]->Answer(Granted(absl::Seconds(20)));
  ASSERT_TRUE(told->IsGrant());
  EXPECT_EQ((*told->reply)->granted_ttl, absl::Seconds(20));
  members_[1]->Answer(Granted(absl::Seconds(10)));  // Is not needed.
  EXPECT_EQ(told->times, 1);
  EXPECT_EQ(Count(Op::kRelease), 0);
}

TEST_F(QuorumLockBackendTest, AMembersGracePeriodCountsAsARefusal) {
  const absl::Status grace = internal::GraceRefusal("restarted", kPatience);
  const ToldPtr granted = Acquire();
  AnswerAll({grace, Granted(), Granted()});
  EXPECT_TRUE(granted->IsGrant());
  Make(3);
  const ToldPtr refused = Acquire();
  AnswerAll({grace, grace, grace});
  EXPECT_EQ(refused->reply.status(), grace);
}

TEST_F(QuorumLockBackendTest, ATokenIsRefusedByEveryGate) {
  const ToldPtr told = Acquire();
  AnswerAll({Granted(), Granted(), Granted()});
  FencingGate gate;
  EXPECT_FALSE(gate.Admit((*told->reply)->token).ok());
}

TEST_F(QuorumLockBackendTest, AMajorityThatTookTooLongIsNone) {
  for (const absl::Duration took :
       {kPatience / 2 - absl::Nanoseconds(1), kPatience / 2}) {
    Make(3);
    const ToldPtr told = Acquire();
    members_[0]->Answer(Granted(kPatience / 2));
    executor_.AdvanceBy(took);
    members_[1]->Answer(Granted());
    EXPECT_EQ(told->IsGrant(), took < kPatience / 2);
    EXPECT_EQ(told->IsUnknown(), took == kPatience / 2);
    EXPECT_EQ(Count(Op::kRelease), told->IsGrant() ? 0 : 2);
  }
}

TEST_F(QuorumLockBackendTest, AMemberThatGrantsNothingIsNoReasonToHold) {
  for (const absl::Duration ttl : {absl::ZeroDuration(), -kTtl}) {
    Make(3);
    const ToldPtr told = Acquire();
    members_[0]->Answer(Granted());
    members_[1]->Answer(Granted(ttl));
    EXPECT_TRUE(told->IsUnknown());
  }
}

TEST_F(QuorumLockBackendTest, AnErrorSaysHowManyOfHowMany) {
  Make(5);
  const ToldPtr told = Acquire();
  members_[0]->Answer(Refused());
  members_[1]->Answer(Granted());
  members_[2]->Answer(Failed());
  members_[3]->Answer(absl::UnavailableError("another"));
  ASSERT_TRUE(told->IsUnknown());
  EXPECT_THAT(told->Text(),
              AllOf(HasSubstr("of 5 members 1 agreed, 1 refused and 2 failed"),
                    HasSubstr("a majority is 3"), HasSubstr("who are you?")));
}

TEST_F(QuorumLockBackendTest, ADeadMemberDoesNotHideARefusal) {
  const ToldPtr acquired = Acquire("b");
  AnswerAll({Failed(), Refused(), Refused()});
  EXPECT_TRUE(acquired->IsRefusal());
  Make(3);
  Hold();
  const ToldPtr renewed = Renew();
  AnswerAll({Failed(), Refused(), Refused()});
  EXPECT_TRUE(renewed->IsRefusal());
}

TEST_F(QuorumLockBackendTest, ARepeatReturnsTheSameGrant) {
  Hold();
  executor_.AdvanceBy(kTtl / 2);
  const ToldPtr again = Acquire();
  AnswerAll({Granted(), Failed(), Granted()});
  ASSERT_TRUE(again->IsGrant());
  EXPECT_EQ((*again->reply)->token, FencingToken());
  for (const auto& member : members_) {
    EXPECT_EQ(member->asked[0].key.lease_id, member->asked[1].key.lease_id);
  }
}

TEST_F(QuorumLockBackendTest, ARepeatThatFailsLeavesWhatWasGranted) {
  Hold();
  executor_.AdvanceBy(kTtl - kPatience - absl::Nanoseconds(1));
  const ToldPtr refused = Acquire();
  AnswerAll({Refused(), Refused(), Refused()});
  EXPECT_TRUE(refused->IsRefusal());
  const ToldPtr silent = Acquire();
  executor_.AdvanceBy(kPatience);
  EXPECT_TRUE(silent->IsUnknown());
  EXPECT_EQ(Count(Op::kRelease), 0);
  const ToldPtr renewed = Renew();
  AnswerAll({Granted(), Granted()});
  EXPECT_TRUE(renewed->IsGrant());
}

TEST_F(QuorumLockBackendTest, ARepeatThatFailsWhenItHasRunOutLetsItGo) {
  Hold();
  const ToldPtr renewed = Renew("a", 2 * kTtl);
  AnswerAll({Granted(2 * kTtl), Granted(2 * kTtl), Failed()});
  executor_.AdvanceBy(2 * kTtl - absl::Nanoseconds(1));
  ToldPtr again = Acquire();
  AnswerAll({Refused(), Refused(), Granted()});
  EXPECT_EQ(Count(Op::kRelease), 0);
  executor_.AdvanceBy(absl::Nanoseconds(1));
  again = Acquire();
  AnswerAll({Refused(), Refused()});
  EXPECT_TRUE(again->IsRefusal());
  EXPECT_EQ(Count(Op::kRelease), 2);
  members_[2]->Answer(Granted());
  EXPECT_EQ(Count(Op::kRelease), 3);
}

// A release may still be on its way, and arrive when the next is granted.
TEST_F(QuorumLockBackendTest, EachAttemptHasAnIdOfItsOwn) {
  Acquire();
  AnswerAll({Granted(), Refused(), Refused()});
  const ToldPtr again = Acquire();
  const std::string first = members_[0]->asked[0].key.lease_id;
  EXPECT_EQ(members_[0]->asked[1].op, Op::kRelease);
  EXPECT_EQ(members_[0]->asked[1].key.lease_id, first);
  EXPECT_EQ(members_[0]->asked[2].op, Op::kAcquire);
  EXPECT_NE(members_[0]->asked[2].key.lease_id, first);
  AnswerAll({Granted(), Granted(), Granted()});
  EXPECT_TRUE(again->IsGrant());
}

TEST_F(QuorumLockBackendTest, WhoAsksTwiceAtOnceIsGrantedByEitherAnswer) {
  const ToldPtr first = Acquire();
  executor_.AdvanceBy(kPatience / 2);
  const ToldPtr second = Acquire();
  executor_.AdvanceBy(kPatience / 2);
  EXPECT_TRUE(first->IsUnknown());
  EXPECT_EQ(Count(Op::kRelease), 0) << "the second may still be granted";
  AnswerAll({Granted(), Granted()});
  EXPECT_TRUE(second->IsGrant());
  // Late, and of a lease that is held.
  for (const auto& member : members_) {
    ScriptedMember::Answer(&member->asked[0], Granted());
  }
  EXPECT_EQ(Count(Op::kRelease), 0);
}

TEST_F(QuorumLockBackendTest, TheLastOfTwoThatFailLetsGo) {
  const ToldPtr first = Acquire();
  const ToldPtr second = Acquire();
  AnswerAll({Granted(), Refused(), Refused()});
  EXPECT_TRUE(second->IsRefusal());
  EXPECT_EQ(Count(Op::kRelease), 0);
  ScriptedMember::Answer(&members_[0]->asked[0], Failed());
  ScriptedMember::Answer(&members_[1]->asked[0], Failed());
  EXPECT_TRUE(first->IsUnknown());
  EXPECT_EQ(members_[0]->Count(Op::kRelease), 1);
  EXPECT_EQ(members_[1]->Count(Op::kRelease), 1);
  EXPECT_EQ(members_[2]->Count(Op::kRelease), 0) << "has not answered it all";
  ScriptedMember::Answer(&members_[2]->asked[0], Granted());
  EXPECT_EQ(members_[2]->Count(Op::kRelease), 1);
}

TEST_F(QuorumLockBackendTest, WhatIsDecidedInsideTheCallIsAskedNoFurther) {
  Make(5);
  AnswerInside(Refused());
  EXPECT_TRUE(Acquire()->IsRefusal());
  EXPECT_EQ(Count(Op::kAcquire), 3);
  AnswerInside(Granted());
  EXPECT_TRUE(Acquire()->IsGrant());
  EXPECT_EQ(Count(Op::kAcquire), 3 + 5) << "the more grant, the better";
}

// --- Ties --------------------------------------------------------------------

constexpr absl::Duration kTrip = absl::Milliseconds(100);

TEST_F(QuorumLockBackendTest, TheFirstLiveMemberWinsATie) {
  for (const Reply& first : {Granted(), Failed()}) {
    Make(3);
    const ToldPtr told = Acquire();
    executor_.AdvanceBy(kTrip);
    members_[2]->Answer(Refused());
    members_[1]->Answer(first.ok() ? Refused() : Granted());
    members_[0]->Answer(first);
    executor_.AdvanceBy(kTrip);
    members_[2]->Answer(Granted());
    EXPECT_TRUE(told->IsGrant());
    EXPECT_EQ(Count(Op::kRelease), 0);
  }
}

TEST_F(QuorumLockBackendTest, TheLeaderOfATieIsRefusedAHeldLock) {
  const ToldPtr told = Acquire();
  executor_.AdvanceBy(kTrip);
  AnswerAll({Granted(), Refused(), Refused()});
  AnswerInside(Refused());
  executor_.AdvanceBy(2 * kTrip);
  EXPECT_TRUE(told->IsRefusal());
  EXPECT_EQ(Count(Op::kAcquire), 3 + 4 * 2);
  EXPECT_EQ(Count(Op::kRelease), 3);
}

TEST_F(QuorumLockBackendTest, TheLoserOfATieGivesWayDespiteASilentMember) {
  const ToldPtr told = Acquire();
  executor_.AdvanceBy(kTrip);
  AnswerAll({Refused(), Granted()});
  executor_.AdvanceBy(kPatience / 4 - kTrip);
  EXPECT_TRUE(told->IsRefusal());
  EXPECT_EQ(members_[1]->Count(Op::kRelease), 1);
  AnswerInside(Granted());
  const ToldPtr again = Acquire();
  EXPECT_EQ(Count(Op::kAcquire), 3);
  executor_.AdvanceBy(4 * kTrip);
  EXPECT_TRUE(again->IsGrant());
}

TEST_F(QuorumLockBackendTest, ASilentFirstMemberDelaysOnlyOneRefusal) {
  for (const bool is_first : {true, false}) {
    const ToldPtr told = Acquire();
    executor_.AdvanceBy(kTrip);
    members_[1]->Answer(Refused());
    members_[2]->Answer(Refused());
    EXPECT_EQ(told->IsOpen(), is_first);
    executor_.AdvanceBy(2 * kTrip);
    EXPECT_TRUE(told->IsRefusal());
  }
}

// --- Renewals and releases ---------------------------------------------------

TEST_F(QuorumLockBackendTest, WhatWasNeverAcquiredIsNeitherRenewedNorReleased) {
  EXPECT_TRUE(Renew()->IsRefusal());
  EXPECT_TRUE(Release()->IsGrant());
  EXPECT_EQ(Count(Op::kRenew) + Count(Op::kRelease), 0);
}

TEST_F(QuorumLockBackendTest, ARenewalGrantsTheShortestTtl) {
  Hold();
  const ToldPtr told = Renew();
  members_[0]->Answer(Granted(absl::Seconds(20)));
  executor_.AdvanceBy(absl::Seconds(1));
  members_[2]->Answer(Granted(absl::Seconds(15)));
  ASSERT_TRUE(told->IsGrant());
  EXPECT_EQ((*told->reply)->granted_ttl, absl::Seconds(15));
}

TEST_F(QuorumLockBackendTest, AMemberRegainedAfterTheReleaseIsReleasedAgain) {
  Hold();
  Renew();
  AnswerAll({Refused(), Granted(), Granted()});
  ScriptedMember& member = *members_[0];
  member.Answer(Refused());
  executor_.AdvanceBy(kPatience / 2);
  ASSERT_EQ(member.Count(Op::kAcquire), 3);
  Release();
  ScriptedMember::Answer(&member.asked[3], Granted());
  EXPECT_EQ(member.Count(Op::kRelease), 2);
}

TEST_F(QuorumLockBackendTest, AReleasedLeaseIsNotRenewed) {
  Hold();
  const ToldPtr renewed = Renew();
  const ToldPtr released = Release();
  EXPECT_TRUE(Renew()->IsRefusal());
  for (const auto& member : members_) {
    ScriptedMember::Answer(&member->asked[1], Granted());
  }
  EXPECT_TRUE(renewed->IsRefusal()) << "it was asked for before the release";
  AnswerAll({Granted(), Granted()});
  EXPECT_TRUE(released->IsGrant());
  EXPECT_TRUE(Renew()->IsRefusal());
}

TEST_F(QuorumLockBackendTest, AGrantThatComesAfterTheReleaseIsReleasedAgain) {
  const ToldPtr told = Acquire();
  members_[0]->Answer(Granted());
  const ToldPtr released = Release();
  for (const auto& member : members_) {
    EXPECT_EQ(member->Count(Op::kRelease), 1);
  }
  AnswerAll({Granted(), Granted()});
  EXPECT_TRUE(released->IsGrant());
  ScriptedMember::Answer(&members_[1]->asked[0], Granted());
  EXPECT_TRUE(told->IsRefusal()) << "though two of three have granted it";
  ScriptedMember::Answer(&members_[2]->asked[0], Granted());
  EXPECT_EQ(members_[0]->Count(Op::kRelease), 1);
  EXPECT_EQ(members_[1]->Count(Op::kRelease), 2);
  EXPECT_EQ(members_[2]->Count(Op::kRelease), 2);
  EXPECT_EQ(told->times, 1);
}

TEST_F(QuorumLockBackendTest, AStragglersGrantEndsWithTheLease) {
  const ToldPtr told = Acquire();
  members_[0]->Answer(Granted());
  members_[1]->Answer(Granted());
  ASSERT_TRUE(told->IsGrant());
  Release();
  ScriptedMember::Answer(&members_[2]->asked[0], Granted());
  EXPECT_EQ(members_[2]->Count(Op::kRelease), 2);
}

TEST_F(QuorumLockBackendTest, AReleaseThatFailedIsSentAgain) {
  Hold();
  ToldPtr told = Release();
  AnswerAll({Granted(), Failed(), Failed()});
  ASSERT_TRUE(told->IsUnknown());
  EXPECT_THAT(told->Text(), HasSubstr("1 agreed, 0 refused and 2 failed"));
  told = Release();
  AnswerAll({Granted(), Granted()});
  EXPECT_TRUE(told->IsGrant());
  EXPECT_EQ(Count(Op::kRelease), 6);
  EXPECT_TRUE(Release()->IsGrant()) << "there is nothing more to release";
  EXPECT_EQ(Count(Op::kRelease), 6);
}

TEST_F(QuorumLockBackendTest, WhatFailedIsReleasedOnceMoreByItsCaller) {
  Acquire();
  AnswerAll({Failed(), Failed(), Failed()});
  const ToldPtr told = Release();
  EXPECT_EQ(Count(Op::kRelease), 6);
  AnswerAll({Failed(), Granted(), Granted()});
  EXPECT_TRUE(told->IsGrant());
}

TEST_F(QuorumLockBackendTest, WhoNeverReleasesIsForgotten) {
  AnswerInside(Granted());
  Acquire("forgotten");
  executor_.AdvanceBy(2 * kTtl);
  Acquire("live");
  for (int i = 0; i < 200; ++i) Acquire(std::to_string(i));
  EXPECT_TRUE(Renew("live")->IsGrant());
  EXPECT_TRUE(Renew("forgotten")->IsRefusal());
}

// --- Deadlines ---------------------------------------------------------------

TEST_F(QuorumLockBackendTest, EachDeadlineIsItsOwn) {
  const ToldPtr late = Acquire("late");
  executor_.AdvanceBy(absl::Milliseconds(1));
  auto early = std::make_shared<Told>();
  backend_->Acquire({"lock", "early", "me"}, kTtl, executor_.Now(),
                    Tell(early));
  EXPECT_TRUE(early->IsOpen());
  executor_.RunUntilIdle();
  EXPECT_TRUE(early->IsUnknown());
  EXPECT_THAT(early->Text(), HasSubstr("in time"));
  executor_.AdvanceBy(kPatience - absl::Milliseconds(1) - absl::Nanoseconds(1));
  EXPECT_TRUE(late->IsOpen());
  executor_.AdvanceBy(absl::Nanoseconds(1));
  EXPECT_TRUE(late->IsUnknown());
}

TEST_F(QuorumLockBackendTest, NeedsOneTimerWhateverWaits) {
  std::vector<ToldPtr> told;
  for (int i = 0; i < 100; ++i) {
    told.push_back(Acquire(std::to_string(i)));
    executor_.AdvanceBy(absl::Milliseconds(1));
  }
  EXPECT_EQ(executor_.pending(), 1);
  executor_.AdvanceBy(kPatience);
  for (const ToldPtr& one : told) EXPECT_TRUE(one->IsUnknown());
  EXPECT_EQ(executor_.pending(), 0);
}

TEST_F(QuorumLockBackendTest, NeedsNoTimerWhereAnswersComeInside) {
  AnswerInside(Granted());
  EXPECT_TRUE(Acquire()->IsGrant());
  EXPECT_TRUE(Renew()->IsGrant());
  EXPECT_TRUE(Release()->IsGrant());
  EXPECT_EQ(executor_.pending(), 0);
}

TEST_F(QuorumLockBackendTest, WithoutADeadlineItWaits) {
  auto told = std::make_shared<Told>();
  backend_->Acquire({"lock", "a", "me"}, kTtl, MonotonicTime::InfiniteFuture(),
                    Tell(told));
  executor_.AdvanceBy(kTtl / 2);
  EXPECT_TRUE(told->IsOpen());
  AnswerAll({Granted(), Granted()});
  EXPECT_TRUE(told->IsGrant());
}

TEST_F(QuorumLockBackendTest, WhatWasReleasedMeanwhileIsRefusedAtTheDeadline) {
  const ToldPtr told = Acquire();
  Release();
  executor_.AdvanceBy(kPatience);
  EXPECT_TRUE(told->IsRefusal());
}

// --- What is given -----------------------------------------------------------

TEST_F(QuorumLockBackendTest, CreateRefusesWhatIsNoQuorum) {
  const auto refusal = [&](Executor* executor, std::vector<LockBackend*> them) {
    const auto made = QuorumLockBackend::Create(executor, std::move(them));
    EXPECT_TRUE(absl::IsInvalidArgument(made.status())) << made.status();
    return std::string(made.status().message());
  };
  const std::vector<LockBackend*> them = Members();
  EXPECT_THAT(refusal(nullptr, them), HasSubstr("executor"));
  EXPECT_THAT(refusal(&executor_, {}), HasSubstr("has 0; it must"));
  EXPECT_THAT(refusal(&executor_, {them[0], them[1]}),
              HasSubstr("has 2; it must have at least 3"));
  EXPECT_THAT(refusal(&executor_, {them[0], nullptr, them[1]}),
              HasSubstr("members[1] is nullptr"));
  EXPECT_THAT(refusal(&executor_, {them[0], them[1], them[2], them[1]}),
              HasSubstr("members[3] is the same backend as members[1]"));
  members_[0]->traits.ttl_min = absl::Seconds(5);
  members_[1]->traits.ttl_max = absl::Seconds(4);
  EXPECT_THAT(refusal(&executor_, them),
              AllOf(HasSubstr("at least 5s"), HasSubstr("at most 4s")));
  members_[0]->traits.ttl_min = members_[1]->traits.ttl_max =
      absl::ZeroDuration();
  EXPECT_THAT(refusal(&executor_, them), HasSubstr("no ttl"));
  members_[1]->traits = {};
  members_[2]->traits.lock_name_max = 0;
  EXPECT_THAT(refusal(&executor_, them), HasSubstr("no lock names"));
}

TEST_F(QuorumLockBackendTest, TraitsAreTheStrictestOfTheMembers) {
  for (const auto& member : members_) {
    member->traits.fence = FenceStrength::kMonotonic;
    member->traits.fair = member->traits.notifies = true;
  }
  members_[0]->traits.ttl_min = absl::Seconds(2);
  members_[1]->traits.ttl_max = absl::Seconds(9);
  members_[2]->traits.lock_name_max = 33;
  backend_ = *QuorumLockBackend::Create(&executor_, Members());
  const LockBackendTraits traits = backend_->Traits();
  EXPECT_EQ(traits.fence, FenceStrength::kNone);
  EXPECT_FALSE(traits.fair);
  EXPECT_FALSE(traits.notifies);
  EXPECT_EQ(traits.ttl_min, absl::Seconds(2));
  EXPECT_EQ(traits.ttl_max, absl::Seconds(9));
  EXPECT_EQ(traits.lock_name_max, 33);
}

TEST_F(QuorumLockBackendTest, WhatIsOutOfBoundsIsNamedAndAskedOfNobody) {
  members_[1]->traits.lock_name_max = 4;
  members_[1]->traits.ttl_min = absl::Seconds(2);
  members_[1]->traits.ttl_max = absl::Seconds(9);
  backend_ = *QuorumLockBackend::Create(&executor_, Members());
  const std::string long_one(513, 'x');
  const auto ask = [&](const LeaseKey& key, absl::Duration ttl) {
    Told told;
    backend_->Acquire(key, ttl, executor_.Now() + kPatience,
                      [&](const Reply& reply) { told.reply = reply; });
    EXPECT_TRUE(absl::IsInvalidArgument(told.reply.status()));
    return told.Text();
  };
  const absl::Duration ttl = absl::Seconds(9);
  EXPECT_THAT(ask({"", "a", ""}, ttl), HasSubstr("LeaseKey.lock has 0 bytes"));
  EXPECT_THAT(ask({"12345", "a", ""}, ttl),
              HasSubstr("LeaseKey.lock has 5 bytes; it must have 1 to 4"));
  EXPECT_THAT(ask({"1", "", ""}, ttl), HasSubstr("LeaseKey.lease_id has 0"));
  EXPECT_THAT(ask({"1", long_one, ""}, ttl), HasSubstr("lease_id has 513"));
  EXPECT_THAT(ask({"1", "a", long_one}, ttl), HasSubstr("owner has 513"));
  EXPECT_THAT(ask({"1", "a", ""}, absl::Seconds(1)), HasSubstr("2s to 9s"));
  EXPECT_THAT(ask({"1", "a", ""}, absl::Seconds(10)), HasSubstr("ttl is 10s"));
  Make(3);
  EXPECT_THAT(ask({"1", "a", ""}, absl::ZeroDuration()), HasSubstr("positive"));
  EXPECT_EQ(Count(Op::kAcquire), 0);
}

TEST_F(QuorumFixture, AMajorityOfPermanentErrorsEndsAWait) {
  const ToldPtr minority = Acquire();
  AnswerAll({Failed(), absl::UnavailableError("down")});
  EXPECT_TRUE(minority->IsUnknown());
  EXPECT_FALSE(internal::IsPermanent(minority->reply.status()));
  const ToldPtr majority = Acquire("b");
  AnswerAll({Failed(), Failed()});
  EXPECT_TRUE(internal::IsPermanent(majority->reply.status()));
}

}  // namespace
}  // namespace trivet
