// SPDX-License-Identifier: Apache-2.0

#include "src/testing/conformance/resource_keys.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "src/internal/random.h"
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

struct Request {
  Part part;
  std::string result;
};

// Prepares new work under a new key. Returns nullopt if the resource has no
// keys.
std::optional<Request> PrepareNewKey(ResourceClient& client) {
  Part part = client.NewPart();
  part.key = NewAwkwardKey();
  Vote vote = client.Request(&part);
  if (vote.cause == Vote::kNoPrepareOnce) return std::nullopt;
  client.trial().Expect(vote.kind == Vote::kYes,
                        "PrepareOnce did not vote yes on a new key");
  return Request{std::move(part), std::move(vote.result)};
}

void ExpectRepeat(ResourceClient& client, Request request) {
  const Vote vote = client.Request(&request.part);
  client.trial().Expect(vote.kind == Vote::kReadOnly,
                        "a committed key did not get a read-only vote");
  client.trial().Expect(vote.result == request.result,
                        "a committed key got another result");
  client.ExpectDone(1, "a commit and a repeat of its key");
}

void ExpectWait(ResourceClient& client, const Part& prepared) {
  const Vote vote = client.Wait(client.StartPrepare(client.Repeat(prepared)));
  client.trial().Expect(vote.kind == Vote::kNo,
                        "a key that is prepared did not get a no vote");
  client.trial().Expect(
      !vote.is_refusal,
      "a key that is prepared got a refusal, although it may commit");
  client.trial().Advise(
      vote.cause == Vote::kKeyInProgress || vote.obstacle != Vote::kNoObstacle,
      "vote Vote::KeyInProgress if the key is prepared; "
      "otherwise the participant counts the vote as a failure of the resource");
}

}  // namespace

Finding ARepeatedKeyGetsItsResult(ResourceSubject& subject) {
  ResourceClient client(&subject);
  const std::optional<Request> request = PrepareNewKey(client);
  if (!request) return Finding::NotChecked(kNoPrepareOnce);
  client.Apply(request->part, Decision::kCommit);
  Part other = client.NewPart();
  other.key = request->part.key;
  other.key.back() = 'K';
  client.trial().Expect(client.Request(&other).kind == Vote::kYes,
                        "a new key got no yes vote; compare all 256 bytes of a "
                        "key, and their case");
  client.Apply(other, Decision::kAbort);
  ExpectRepeat(client, *request);
  return client.trial().Result();
}

Finding APreparedKeyMustWait(ResourceSubject& subject) {
  ResourceClient client(&subject);
  std::optional<Request> request = PrepareNewKey(client);
  if (!request) return Finding::NotChecked(kNoPrepareOnce);
  ExpectWait(client, request->part);
  const Part aborted = request->part;
  client.Apply({aborted.id, ""}, Decision::kAbort);
  client.trial().Expect(client.Request(&request->part).kind == Vote::kYes,
                        "an aborted key did not get a yes vote");
  client.Apply(aborted, Decision::kAbort);
  ExpectWait(client, request->part);
  client.Commit({request->part});
  return client.trial().Result();
}

Finding AKeyIsForOneWork(ResourceSubject& subject) {
  ResourceClient client(&subject);
  const std::optional<Request> request = PrepareNewKey(client);
  if (!request) return Finding::NotChecked(kNoPrepareOnce);
  client.Apply(request->part, Decision::kCommit);
  Part other = client.NewPart();
  if (other.work == request->part.work) {
    return client.trial().BrokenOr(
        Finding::NotChecked("NewWork() always returns the same work"));
  }
  other.key = request->part.key;
  const Vote vote = client.Request(&other);
  client.trial().Expect(vote.kind == Vote::kNo && vote.is_refusal,
                        "a committed key with other work was not refused");
  client.trial().Advise(
      vote.cause == Vote::kOtherWork,
      "vote Vote::OtherWork, which the caller gets as kAlreadyExists");
  client.ExpectDone(1, "a key was used for other work");
  return client.trial().Result();
}

Finding AKeyOutlivesARestart(ResourceSubject& subject) {
  ResourceClient client(&subject);
  const std::optional<Request> request = PrepareNewKey(client);
  if (!request) return Finding::NotChecked(kNoPrepareOnce);
  if (!client.Restart()) return NeedsHook("Restart()");
  client.ExpectPrepared({request->part});
  ExpectWait(client, request->part);
  // Use new work, so that the first work's row lock cannot cause the no vote.
  Part other = client.NewPart();
  other.key = request->part.key;
  client.trial().Expect(
      client.Wait(client.StartPrepare(other)).kind == Vote::kNo,
      "after a restart, a prepared key did not get a no vote for other work");
  client.Apply(request->part, Decision::kCommit);
  client.Restart();
  ExpectRepeat(client, *request);
  return client.trial().Result();
}

Finding AKeyOutlivesAPowerCut(ResourceSubject& subject) {
  ResourceClient client(&subject);
  const std::optional<Request> request = PrepareNewKey(client);
  if (!request) return Finding::NotChecked(kNoPrepareOnce);
  if (!client.CutPower()) return NeedsPowerCut();
  client.Commit({request->part});
  client.CutPower();
  ExpectRepeat(client, *request);
  return client.trial().Result();
}

Finding FindKeyShowsOnlyCommits(ResourceSubject& subject) {
  ResourceClient client(&subject);
  const ResourceClient::Found unused = client.FindKey(UniqueId());
  if (absl::IsUnimplemented(unused.status()))
    return Finding::NotChecked(kNoFindKey);
  Trial& trial = client.trial();
  trial.Expect(unused.ok() && !unused->has_value(),
               "FindKey did not report nullopt for an unused key");
  for (const Decision decision : {Decision::kAbort, Decision::kCommit}) {
    const std::optional<Request> request = PrepareNewKey(client);
    if (!request) return Finding::NotChecked(kNoPrepareOnce);
    trial.Expect(
        !client.TryFindKey(request->part.key).ok(),
        "FindKey must fail with kUnavailable while the key is prepared");
    client.Apply(request->part, decision);
    const ResourceClient::Found found = client.FindKey(request->part.key);
    if (decision == Decision::kCommit) {
      trial.Expect(found.ok() && *found == request->result,
                   "FindKey did not report the result of a committed key");
    } else {
      trial.Expect(found.ok() && !found->has_value(),
                   "FindKey did not report nullopt for an aborted key");
    }
  }
  return trial.Result();
}

Finding AFenceCoversKeys(ResourceSubject& subject) {
  ResourceClient client(&subject);
  if (!client.has_fence()) return Finding::NotChecked(kNoFence);
  Resource* const standby = subject.standby_resource();
  if (standby == nullptr) return NeedsHook("standby_resource()");
  const std::optional<Request> request = PrepareNewKey(client);
  if (!request) return Finding::NotChecked(kNoPrepareOnce);
  client.Use(standby);
  client.FenceNextEpoch();
  client.Apply(request->part, Decision::kCommit);

  client.Use(nullptr);
  Part late = client.NewPart();
  late.key = UniqueId();
  const Vote vote = client.Wait(client.StartPrepare(late));
  client.trial().Expect(
      vote.kind == Vote::kNo && !vote.is_refusal,
      "PrepareOnce of an older epoch must vote no, and not as a refusal");
  client.Use(standby);
  ExpectRepeat(client, *request);
  return client.trial().Result();
}

Finding AnIdentityStays(ResourceSubject& subject) {
  ResourceClient client(&subject);
  const auto first = client.Identify();
  if (absl::IsUnimplemented(first.status()))
    return Finding::NotChecked(std::string(first.status().message()));
  if (!client.CutPower() && !client.Restart()) client.FenceNextEpoch();
  client.Use(subject.standby_resource());
  const auto later = client.Identify();
  if (!first.ok() || !later.ok()) {
    client.trial().Expect(
        false, "the second Identify failed with " + later.status().ToString());
  } else {
    client.trial().Expect(!first->id.empty() && later->id == first->id,
                          "the id is empty, or has changed");
    client.trial().Expect(first->id.size() <= 256,
                          "the id has more than 256 bytes");
    client.trial().Expect(
        later->epoch == client.epoch(),
        "Identify did not return the epoch of the last Fence");
  }
  return client.trial().Result();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
