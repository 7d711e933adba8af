// SPDX-License-Identifier: Apache-2.0

#include "src/testing/conformance/resource_conflicts.h"

#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "src/testing/conformance/resource_client.h"
#include "src/testing/conformance/trial.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using testing::Finding;
using testing::ResourceSubject;

constexpr char kRefusedTooSoon[] =
    "work was refused, although it can succeed after a prepared branch has "
    "ended; a refusal is final, so vote Vote::Conflict, or return kAborted "
    "from "
    "a SQL function";

// A vote that takes longer counts as waiting for another branch.
constexpr absl::Duration kVoteTimeMax = absl::Seconds(1);

// A prepared branch, the holder, and a contender that conflicts with it.
class RowConflict {
 public:
  explicit RowConflict(ResourceSubject* subject) : client_(subject) {
    std::tie(holder_.work, contender_.work) = subject->NewConflictingWorkPair();
    if (is_supported()) Prepare(&holder_);
  }

  bool is_supported() const { return !holder_.work.empty(); }
  ResourceClient& client() { return client_; }

  // Sends the contender, ends the holder with `decision`, and counts the
  // commits.
  Finding Run(Decision decision, const std::string& remedy) {
    // A participant sends work before ListPrepared has answered. The resource
    // may then vote no only because it is not connected, so try again later.
    Pending<Vote> vote = Contend(remedy);
    if (has_voted_) {
      client_.ExpectPrepared({holder_});
      vote = Contend(remedy);
    }
    Trial& trial = client_.trial();
    const Vote no = has_voted_ ? client_.Wait(vote) : Vote();
    trial.Expect(!no.is_refusal, kRefusedTooSoon);
    trial.Advise(
        !has_voted_ || no.is_refusal || no.obstacle != Vote::kNoObstacle,
        "set Vote::obstacle to Vote::kConflict if another branch "
        "has the row; otherwise the participant counts the vote as "
        "a failure of the resource");
    const bool commits = decision == Decision::kCommit;
    client_.Apply({holder_.id, commits ? holder_.work : ""}, decision);
    bool is_next = IsYes(vote);
    if (!is_next && commits) {  // The holder may have taken the last seat.
      contender_ = client_.Repeat(contender_);
      is_next = IsYes(client_.StartPrepare(contender_));
    } else if (!is_next) {
      Prepare(&contender_);
      is_next = true;
    }
    if (is_next) CommitContender(decision);
    client_.ExpectDone(
        is_next && commits ? 2 : 1,
        "two conflicting branches; lock a row before reading it");
    return trial.Result();
  }

 private:
  bool IsYes(const Pending<Vote>& vote) {
    client_.trial().Await(
        [&] { return vote->result.has_value(); },
        "a conflicting Prepare was never answered, even after the "
        "other branch had ended");
    return client_.Wait(vote).kind == Vote::kYes;
  }

  // Commits the contender. Before and after that commit, the first holder's
  // decision is applied again, as it would be after a crash.
  void CommitContender(Decision of_holder) {
    const Part second = std::exchange(contender_, holder_);
    client_.Apply(holder_, of_holder);
    const Pending<Vote> third =
        Contend("a repeated Apply must not unlock the rows of a later branch");
    client_.Apply(second, Decision::kCommit);
    if (IsYes(third)) client_.Apply(contender_, Decision::kAbort);
    client_.Apply(holder_, of_holder);
  }

  void Prepare(Part* part) {
    client_.trial().Expect(client_.Request(part).kind == Vote::kYes,
                           "work from NewConflictingWorkPair() got no yes "
                           "vote, although nothing else was prepared");
  }

  // Sends the contender, and expects that it gets a no vote or waits. If a late
  // vote is a wrong yes, the lost update still shows in the count of commits.
  Pending<Vote> Contend(const std::string& remedy) {
    contender_ = client_.Repeat(contender_);
    Pending<Vote> vote = client_.StartPrepare(contender_);
    has_voted_ = client_.trial().pace().AwaitFor(
        kVoteTimeMax, [&] { return vote->result.has_value(); });
    client_.trial().Expect(
        !has_voted_ || client_.Wait(vote).kind == Vote::kNo,
        "two conflicting branches were prepared at once; " + remedy);
    return vote;
  }

  ResourceClient client_;
  Part holder_;
  Part contender_;
  bool has_voted_ = false;
};

// Sends `next` while the branches `pending` are prepared, and then ends those
// with `decision`, which lets `next` succeed. So `next` must never be refused.
Finding AwaitsPendingBranches(ResourceClient& client,
                              const std::vector<Part>& pending,
                              Decision decision, Part next) {
  Trial& trial = client.trial();
  const Pending<Vote> first = client.StartPrepare(next);
  trial.pace().AwaitFor(kVoteTimeMax,
                        [&] { return first->result.has_value(); });
  for (const Part& part : pending) client.Apply(part, decision);
  Vote vote = client.Wait(first);
  if (vote.kind == Vote::kNo && !vote.is_refusal) vote = client.Request(&next);
  trial.Expect(!vote.is_refusal, kRefusedTooSoon);
  trial.Expect(vote.kind == Vote::kYes,
               "work got no yes vote after the prepared branches had ended");
  client.Apply(next, Decision::kAbort);
  return trial.Result();
}

Finding NeedsConflict() { return NeedsHook("NewConflictingWorkPair()"); }

constexpr char kLockRows[] = "lock each row from Prepare until Apply";

}  // namespace

Finding RowsAreLockedUntilTheCommit(ResourceSubject& subject) {
  RowConflict conflict(&subject);
  if (!conflict.is_supported()) return NeedsConflict();
  return conflict.Run(Decision::kCommit, kLockRows);
}

Finding AnAbortUnlocksItsRows(ResourceSubject& subject) {
  RowConflict conflict(&subject);
  if (!conflict.is_supported()) return NeedsConflict();
  return conflict.Run(Decision::kAbort, kLockRows);
}

Finding RowLocksOutliveARestart(ResourceSubject& subject) {
  RowConflict conflict(&subject);
  if (!conflict.is_supported()) return NeedsConflict();
  if (!conflict.client().CutPower() && !conflict.client().Restart())
    return NeedsHook("Restart()");
  return conflict.Run(Decision::kCommit,
                      "after a restart, lock the rows of the recovered "
                      "branches before the first Prepare");
}

Finding RowLocksBindAStandby(ResourceSubject& subject) {
  Resource* const standby = subject.standby_resource();
  RowConflict conflict(&subject);
  const Trial& trial = conflict.client().trial();
  if (!trial.ok()) return trial.Result();
  if (!conflict.client().has_fence()) return Finding::NotChecked(kNoFence);
  if (!conflict.is_supported()) return NeedsConflict();
  if (standby == nullptr) return NeedsHook("standby_resource()");
  conflict.client().Use(standby);
  conflict.client().FenceNextEpoch();
  return conflict.Run(
      Decision::kCommit,
      "keep the row locks with the data, or load them in Fence");
}

Finding AReservationCausesNoRefusal(ResourceSubject& subject) {
  ResourceClient client(&subject);
  std::vector<Part> all_units(ResourceSubject::kRoom);
  for (Part& part : all_units) part = client.Prepare();
  return AwaitsPendingBranches(client, all_units, Decision::kAbort,
                               client.NewPart());
}

Finding APendingCommitCausesNoRefusal(ResourceSubject& subject) {
  ResourceClient client(&subject);
  Part first = client.Unknown();
  Part second = client.Unknown();
  std::tie(first.work, second.work) = subject.NewDependentWorkPair();
  if (first.work.empty()) return NeedsHook("NewDependentWorkPair()");
  client.trial().Expect(
      client.Request(&first).kind == Vote::kYes,
      "the first work from NewDependentWorkPair() got no yes vote");
  return AwaitsPendingBranches(client, {first}, Decision::kCommit,
                               client.Repeat(second));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
