// SPDX-License-Identifier: Apache-2.0

#include "trivet/testing/conformance/resource_suite.h"

#include <cstddef>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/testing/conformance/resource_client.h"
#include "src/testing/conformance/resource_conflicts.h"
#include "src/testing/conformance/resource_failed_writes.h"
#include "src/testing/conformance/resource_keys.h"
#include "src/testing/conformance/resource_limits.h"
#include "src/testing/conformance/resource_markers.h"
#include "src/testing/conformance/resource_refusals.h"
#include "src/testing/conformance/trial.h"
#include "trivet/host/log_store.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {
namespace {

using internal::Ids;
using internal::kNoFence;
using internal::Part;
using internal::Pending;
using internal::ResourceClient;
using internal::TrialCall;

Finding EveryCallIsAnsweredOnce(ResourceSubject& subject) {
  ResourceClient client(&subject);
  const auto vote = client.StartPrepare(client.NewPart());
  client.Wait(vote);
  const auto list = client.StartList();
  client.Wait(list).status().IgnoreError();
  const auto applied = client.StartApply(client.Unknown(), Decision::kAbort);
  client.Wait(applied).IgnoreError();
  client.trial().pace().Pass(absl::Milliseconds(5));
  client.trial().pace().Update([&] {
    for (const int completions :
         {vote->completions, list->completions, applied->completions}) {
      client.trial().Expect(completions <= 1, "a call was answered twice");
    }
  });
  return client.trial().Result();
}

// Deadlocks if the resource holds a mutex while it calls `done`.
Finding DoneMayCallTheResource(ResourceSubject& subject) {
  ResourceClient client(&subject);
  const Part a = client.Prepare();
  if (!client.trial().ok()) return client.trial().Result();
  const Part b = client.NewPart();
  const Part c = client.NewPart();
  Resource* const resource = subject.resource();
  const auto answered = std::make_shared<bool>(false);
  const auto call_again = [=, pace = subject.pace()](const Vote&) {
    resource->Apply(a.id, Decision::kAbort, a.work, [=](const absl::Status&) {
      resource->ListPrepared([=](const absl::StatusOr<Ids>&) {
        resource->Prepare(c.id, c.work, [=](const Vote&) {
          pace.Update([&] { *answered = true; });
        });
      });
    });
  };
  client.trial().AwaitNestedCalls(
      [=] { resource->Prepare(b.id, b.work, call_again); },
      [&] { return *answered; }, "a call inside `done` was never answered");
  return client.trial().Result();
}

Finding NothingIsOwedAfterItsEnd(ResourceSubject& subject) {
  ResourceClient client(&subject);
  std::vector<std::weak_ptr<TrialCall<Vote>>> calls;
  calls.reserve(ResourceSubject::kRoom);
  for (int i = 0; i < ResourceSubject::kRoom; ++i) {
    calls.push_back(client.StartPrepare(client.NewPart()));
  }
  if (!client.Restart()) return internal::NeedsHook("Restart()");
  for (const auto& call : calls) {
    const Pending<Vote> left = call.lock();
    client.trial().Expect(left == nullptr || left->completions > 0,
                          "a `done` was neither called nor destroyed");
  }
  return client.trial().Result();
}

Finding CallsMayOverlapOnAnyThread(ResourceSubject& subject) {
  if (subject.pace().is_virtual()) {
    return internal::NeedsRealTime();
  }
  ResourceClient client(&subject);
  client.Apply(client.Prepare(), Decision::kAbort);  // Waits until connected.
  std::vector<Part> parts(ResourceSubject::kRoom);
  for (Part& part : parts) part = client.NewPart();
  std::vector<Pending<Vote>> votes(parts.size());
  std::vector<std::thread> threads;
  threads.reserve(parts.size());
  for (size_t i = 0; i < parts.size(); ++i) {
    threads.emplace_back([&, i] {
      client.trial().record()->Guard([&] {
        votes[i] = client.StartPrepare(parts[i]);
        client.StartList();
        client.StartApply(client.Unknown(), Decision::kAbort);
      });
    });
  }
  for (std::thread& thread : threads) thread.join();
  if (!client.trial().ok()) return client.trial().Result();
  std::vector<Part> prepared;
  for (size_t i = 0; i < parts.size(); ++i) {
    if (client.Wait(votes[i]).kind == Vote::kYes) prepared.push_back(parts[i]);
  }
  client.trial().Expect(!prepared.empty(), "no concurrent Prepare voted yes");
  client.Commit(prepared);
  return client.trial().Result();
}

Finding ListsWhatIsPrepared(ResourceSubject& subject) {
  ResourceClient client(&subject);
  for (std::vector<Part> parts = client.PrepareAlike(); !parts.empty();
       parts.erase(parts.begin())) {
    client.ExpectPrepared(parts);
    client.Apply(parts[0],
                 parts.size() % 2 == 0 ? Decision::kAbort : Decision::kCommit);
  }
  client.ExpectPrepared({});
  return client.trial().Result();
}

Finding AYesOutlivesARestart(ResourceSubject& subject) {
  ResourceClient client(&subject);
  std::vector<Part> parts = client.PrepareAlike();
  if (!client.Restart()) return internal::NeedsHook("Restart()");
  client.ExpectPrepared(parts);
  client.Apply({parts.back().id, ""}, Decision::kAbort);
  parts.pop_back();
  client.Commit(parts);
  return client.trial().Result();
}

Finding ANoKeepsNothing(ResourceSubject& subject) {
  ResourceClient client(&subject);
  Part part = client.Unknown();
  part.work = subject.refused_work();
  if (part.work.empty()) return internal::NeedsHook("refused_work()");
  client.trial().Expect(
      client.Wait(client.StartPrepare(part)).kind == Vote::kNo,
      "Prepare did not vote no on refused_work()");
  client.ExpectDone(0, "a no vote");
  return client.trial().Result();
}

Finding PreparedAgainIsPreparedOnce(ResourceSubject& subject) {
  ResourceClient client(&subject);
  const Part part = client.Prepare();
  if (!client.Restart()) return internal::NeedsHook("Restart()");
  client.ExpectPrepared({part});
  const Vote again = client.Wait(client.StartPrepare(part));
  client.Commit(again.kind == Vote::kYes ? std::vector<Part>{part}
                                         : std::vector<Part>());
  return client.trial().Result();
}

Finding ApplyDoesWhatWasDecided(ResourceSubject& subject) {
  ResourceClient client(&subject);
  client.Apply(client.Prepare(), Decision::kAbort);
  client.ExpectDone(0, "an abort");
  client.Apply(client.Prepare(), Decision::kCommit);
  client.ExpectDone(1, "a commit");
  return client.trial().Result();
}

Finding AnAbortGivesBackWhatWasReserved(ResourceSubject& subject) {
  ResourceClient client(&subject);
  for (int i = 0; i <= ResourceSubject::kRoom; ++i) {
    client.Apply(client.Prepare(), Decision::kAbort);
    client.Apply({client.Prepare().id, ""}, Decision::kAbort);
  }
  return client.trial().Result();
}

Finding AppliedAgainChangesNothing(ResourceSubject& subject) {
  ResourceClient client(&subject);
  Part parts[3];
  for (Part& part : parts) part = client.Prepare();
  for (const int i : {0, 0, 1, 1, 2, 0, 1})
    client.Apply(parts[i], i == 1 ? Decision::kAbort : Decision::kCommit);
  client.ExpectDone(2, "two commits that were applied again");
  return client.trial().Result();
}

Finding AnUnknownIdMayBeAborted(ResourceSubject& subject) {
  ResourceClient client(&subject);
  client.Apply(client.Unknown(), Decision::kAbort);
  client.Apply(client.NewPart(), Decision::kAbort);
  client.ExpectDone(0, "an abort of an unknown id");
  return client.trial().Result();
}

Finding ACommitOutlivesARestart(ResourceSubject& subject) {
  ResourceClient client(&subject);
  const Part part = client.Prepare();
  client.Apply(part, Decision::kCommit);
  if (!client.Restart()) return internal::NeedsHook("Restart()");
  client.ExpectDone(1, "a commit and a restart");
  client.Apply(part, Decision::kCommit);
  client.ExpectDone(1, "a commit that was applied again after a restart");
  return client.trial().Result();
}

Finding AnAbortOutlivesARestart(ResourceSubject& subject) {
  ResourceClient client(&subject);
  client.Apply(client.Prepare(), Decision::kAbort);
  if (!client.Restart()) return internal::NeedsHook("Restart()");
  client.ExpectDone(0, "an abort and a restart");
  return client.trial().Result();
}

Finding AFenceOnlyMovesForward(ResourceSubject& subject) {
  ResourceClient client(&subject);
  if (!client.has_fence()) return Finding::NotChecked(kNoFence);
  // Catches a resource that compares epochs as text or in 16 bits. For such a
  // resource, the old epoch 9 would be larger than the new epoch.
  client.FenceNextEpoch(/*step=*/Epoch{1} << 20);
  for (const Epoch old : {client.epoch(), client.epoch() - 1, Epoch{9}}) {
    client.ExpectDeposed([&] { return client.Fence(old); }, "Fence");
  }
  return client.trial().Result();
}

Finding AFenceOutlivesARestart(ResourceSubject& subject) {
  ResourceClient client(&subject);
  if (!client.has_fence()) return Finding::NotChecked(kNoFence);
  if (!subject.Restart())
    return client.trial().BrokenOr(internal::NeedsHook("Restart()"));
  client.ExpectDeposed([&] { return client.Fence(client.epoch()); },
                       "after a restart, Fence");
  return client.trial().Result();
}

Finding AFenceShutsOutOlderEpochs(ResourceSubject& subject) {
  ResourceClient client(&subject);
  if (!client.has_fence()) return Finding::NotChecked(kNoFence);
  Resource* const standby = subject.standby_resource();
  if (standby == nullptr) {
    return internal::NeedsHook("standby_resource()");
  }
  const Part inherited = client.Prepare();
  client.Use(standby);
  client.FenceNextEpoch();
  const Part own = client.Prepare();

  client.Use(nullptr);
  client.trial().Expect(
      client.Wait(client.StartPrepare(client.NewPart())).kind == Vote::kNo,
      "Prepare of an older epoch did not vote no");
  client.ExpectDeposed([&] { return client.Wait(client.StartList()).status(); },
                       "ListPrepared");
  client.ExpectDeposed(
      [&] {
        return client.Wait(client.StartApply(inherited, Decision::kCommit));
      },
      "a commit");
  const Part orphan = {own.id, ""};
  client.ExpectDeposed(
      [&] { return client.Wait(client.StartApply(orphan, Decision::kAbort)); },
      "an abort");

  client.Use(standby);
  client.Commit({inherited, own});
  return client.trial().Result();
}

// The power fails after each step, because the sync of a later step would hide
// a missing sync.
Finding EachStepOutlivesAPowerCut(ResourceSubject& subject) {
  ResourceClient client(&subject);
  for (const Decision decision : {Decision::kCommit, Decision::kAbort}) {
    const Part part = client.Prepare();
    if (!client.CutPower()) return internal::NeedsPowerCut();
    client.ExpectPrepared({part});
    client.Apply(part, decision);
    client.CutPower();
    client.ExpectDone(1, "one commit and a power cut");
  }
  return client.trial().Result();
}

Finding AFenceOutlivesAPowerCut(ResourceSubject& subject) {
  ResourceClient client(&subject);
  if (!client.has_fence()) return Finding::NotChecked(kNoFence);
  if (!subject.RestartWithoutUnsyncedWrites())
    return client.trial().BrokenOr(internal::NeedsPowerCut());
  client.ExpectDeposed([&] { return client.Fence(client.epoch()); },
                       "after a power cut, Fence");
  return client.trial().Result();
}

}  // namespace

const std::vector<Promise<ResourceSubject>>& ResourceSuite::Promises() {
  static const auto* const promises = new std::vector<Promise<ResourceSubject>>{
      {"EveryCallIsAnsweredOnce", EveryCallIsAnsweredOnce},
      {"DoneMayCallTheResource", DoneMayCallTheResource},
      {"NothingIsOwedAfterItsEnd", NothingIsOwedAfterItsEnd},
      {"CallsMayOverlapOnAnyThread", CallsMayOverlapOnAnyThread},
      {"ListsWhatIsPrepared", ListsWhatIsPrepared},
      {"AYesOutlivesARestart", AYesOutlivesARestart},
      {"ANoKeepsNothing", ANoKeepsNothing},
      {"PreparedAgainIsPreparedOnce", PreparedAgainIsPreparedOnce},
      {"ApplyDoesWhatWasDecided", ApplyDoesWhatWasDecided},
      {"AnAbortGivesBackWhatWasReserved", AnAbortGivesBackWhatWasReserved},
      {"AppliedAgainChangesNothing", AppliedAgainChangesNothing},
      {"AnUnknownIdMayBeAborted", AnUnknownIdMayBeAborted},
      {"ACommitOutlivesARestart", ACommitOutlivesARestart},
      {"AnAbortOutlivesARestart", AnAbortOutlivesARestart},
      {"AFenceOnlyMovesForward", AFenceOnlyMovesForward},
      {"AFenceOutlivesARestart", AFenceOutlivesARestart},
      {"AFenceShutsOutOlderEpochs", AFenceShutsOutOlderEpochs},
      {"ARepeatedKeyGetsItsResult", internal::ARepeatedKeyGetsItsResult},
      {"APreparedKeyMustWait", internal::APreparedKeyMustWait},
      {"AKeyIsForOneWork", internal::AKeyIsForOneWork},
      {"AKeyOutlivesARestart", internal::AKeyOutlivesARestart},
      {"AFenceCoversKeys", internal::AFenceCoversKeys},
      {"AnIdentityStays", internal::AnIdentityStays},
      {"EachStepOutlivesAPowerCut", EachStepOutlivesAPowerCut},
      {"AFenceOutlivesAPowerCut", AFenceOutlivesAPowerCut},
      {"AKeyOutlivesAPowerCut", internal::AKeyOutlivesAPowerCut},
      {"FindKeyShowsOnlyCommits", internal::FindKeyShowsOnlyCommits},
      {"RowsAreLockedUntilTheCommit", internal::RowsAreLockedUntilTheCommit},
      {"AnAbortUnlocksItsRows", internal::AnAbortUnlocksItsRows},
      {"RowLocksOutliveARestart", internal::RowLocksOutliveARestart},
      {"RowLocksBindAStandby", internal::RowLocksBindAStandby},
      {"AnIdentityAnnouncesMarkers", internal::AnIdentityAnnouncesMarkers},
      {"OnlyACommitLeavesAMarker", internal::OnlyACommitLeavesAMarker},
      {"AnAuditCountsTheCommits", internal::AnAuditCountsTheCommits},
      {"TheLongestIdsStayApart", internal::TheLongestIdsStayApart},
      {"TheLargestNumbersStayApart", internal::TheLargestNumbersStayApart},
      {"TheLargestEpochsStayApart", internal::TheLargestFencesStayApart},
      {"TheLongestNameIsKept", internal::TheLongestNameIsKept},
      {"AnAuditKeepsTheLongestNamesApart",
       internal::AnAuditKeepsTheLongestNamesApart},
      {"TheLargestWorkIsKept", internal::TheLargestWorkIsKept},
      {"CallsDoNotWaitForTheStore", internal::ResourceCallsDoNotWait},
      {"AFailedPrepareIsReported", internal::AFailedPrepareIsReported},
      {"AFailedPrepareOnceIsReported", internal::AFailedPrepareOnceIsReported},
      {"AFailedCommitIsReported", internal::AFailedCommitIsReported},
      {"AFailedAbortIsReported", internal::AFailedAbortIsReported},
      {"AFailedFenceIsReported", internal::AFailedFenceIsReported},
      {"ARefusalIsStored", internal::ARefusalIsStored},
      {"ARefusalIsStoredOnlyOnRequest",
       internal::ARefusalIsStoredOnlyOnRequest},
      {"ARefusalOutlivesARestart", internal::ARefusalOutlivesARestart},
      {"ARefusalOutlivesAPowerCut", internal::ARefusalOutlivesAPowerCut},
      {"ARefusalBindsAStandby", internal::ARefusalBindsAStandby},
      {"AFenceCoversRefusals", internal::AFenceCoversRefusals},
      {"FindKeyShowsNoRefusal", internal::FindKeyShowsNoRefusal},
      {"AFailedRefusalIsReported", internal::AFailedRefusalIsReported},
      {"AReservationCausesNoRefusal", internal::AReservationCausesNoRefusal},
      {"APendingCommitCausesNoRefusal",
       internal::APendingCommitCausesNoRefusal},
  };
  return *promises;
}

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet
