// SPDX-License-Identifier: Apache-2.0
//
// A resource that has forgotten a refusal runs refused_work() again, and so
// refuses it again. These promises recognize it by the cause of its vote, and
// by its answer to acceptable work under the same key.

#include "src/testing/conformance/resource_refusals.h"

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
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

// Sends refused_work() under one key.
class RefusalTrial {
 public:
  explicit RefusalTrial(ResourceSubject* subject)
      : client_(subject),
        part_{{}, subject->refused_work(), NewAwkwardKey()},
        has_keys_(client_.HasPrepareOnce()) {}

  // Returns the promise's finding if the resource or its subject cannot be
  // tested.
  std::optional<Finding> Obstacle() {
    if (!has_keys_) return Finding::NotChecked(kNoPrepareOnce);
    if (part_.work.empty())
      return trial().BrokenOr(NeedsHook("refused_work()"));
    return std::nullopt;
  }

  // Returns the first vote that is not a temporary no.
  Vote Send(bool stores_refusal = true) {
    part_.stores_refusal = stores_refusal;
    return client_.Request(&part_);
  }

  Vote SendOnce() {
    return client_.Wait(client_.StartPrepare(client_.Repeat(part_)));
  }

  // Expects a new stored refusal, which ExpectRemembered compares with.
  void Refuse() {
    first_ = Send();
    ExpectRefusal(first_);
    trial().Expect(first_.cause == Vote::kStoredRefusal,
                   "PrepareOnce refused a new key with another vote than "
                   "Vote::StoredRefusal; if `stores_refusal` is true, store "
                   "the refusal with the key, and then vote so");
  }

  // Like Refuse, while the store fails one write.
  void RefuseDespiteFailedWrite() {
    const auto is_refused = [this] {
      first_ = SendOnce();
      return first_.kind != Vote::kNo || first_.is_refusal;
    };
    // It is safe to fail all writes after an error, until a restart.
    if (!client_.Retry(is_refused) && client_.Restart())
      client_.Retry(is_refused);
    ExpectRefusal(first_);
    // A write whose failure was uncertain may be found by the next attempt.
    trial().Expect(first_.cause == Vote::kStoredRefusal ||
                       first_.cause == Vote::kRepeatedRefusal,
                   "PrepareOnce voted a plain refusal after a failed write; "
                   "vote Vote::Failure if the refusal cannot be stored");
  }

  void ExpectRefusal(const Vote& vote) {
    trial().Expect(vote.kind == Vote::kNo && vote.is_refusal,
                   "PrepareOnce did not refuse refused_work()");
  }

  // `when` begins the text of a failure.
  void ExpectRemembered(const char* when) {
    for (const bool stores_refusal : {false, true}) {
      const Vote vote = Send(stores_refusal);
      trial().Expect(
          vote.kind == Vote::kNo && vote.is_refusal &&
              vote.cause == Vote::kRepeatedRefusal,
          absl::StrCat(when,
                       ", a refused key did not get Vote::RepeatedRefusal with "
                       "`stores_refusal` ",
                       stores_refusal ? "true" : "false",
                       ", so a delayed copy of the request could commit"));
      trial().Expect(
          vote.reason == first_.reason &&
              vote.refusal_code == first_.refusal_code,
          absl::StrCat(when, ", a refused key got another reason or code"));
    }
    Part other = AcceptableWork();
    trial().Expect(client_.Request(&other).cause == Vote::kOtherWork,
                   absl::StrCat(when,
                                ", a refused key with other work did not get "
                                "Vote::OtherWork"));
    client_.ExpectDone(0, "a refusal and its repeats");
  }

  // Expects that nothing is stored with the key.
  void ExpectKeyIsFree(std::string_view failure) {
    Part other = AcceptableWork();
    trial().Expect(client_.Request(&other).kind == Vote::kYes, failure);
    client_.Commit({other});
  }

  const std::string& key() const { return part_.key; }
  bool has_keys() const { return has_keys_; }
  ResourceClient& client() { return client_; }
  Trial& trial() { return client_.trial(); }

 private:
  Part AcceptableWork() {
    Part part = client_.NewPart();
    part.key = part_.key;
    return part;
  }

  ResourceClient client_;
  Part part_;
  const bool has_keys_;
  Vote first_;
};

}  // namespace

Finding ARefusalIsStored(ResourceSubject& subject) {
  RefusalTrial refusal(&subject);
  // Unlike other hooks, this one is required. Otherwise a resource that stores
  // no refusals would pass the suite.
  refusal.trial().Expect(
      !refusal.has_keys() || !subject.refused_work().empty(),
      "the resource implements PrepareOnce, so implement refused_work() in "
      "the subject; if the resource never refuses, name this promise in an "
      "ExpectedFailure");
  if (const auto obstacle = refusal.Obstacle()) return *obstacle;
  refusal.Refuse();
  refusal.ExpectRemembered("on a repeat");
  return refusal.trial().Result();
}

Finding ARefusalIsStoredOnlyOnRequest(ResourceSubject& subject) {
  RefusalTrial refusal(&subject);
  if (const auto obstacle = refusal.Obstacle()) return *obstacle;
  const Vote vote = refusal.Send(/*stores_refusal=*/false);
  refusal.ExpectRefusal(vote);
  refusal.trial().Expect(vote.cause == Vote::kNoCause,
                         "if `stores_refusal` is false, vote Vote::Refusal");
  refusal.ExpectKeyIsFree(
      "PrepareOnce stored a refusal although `stores_refusal` was false");
  return refusal.trial().Result();
}

Finding ARefusalOutlivesARestart(ResourceSubject& subject) {
  RefusalTrial refusal(&subject);
  if (const auto obstacle = refusal.Obstacle()) return *obstacle;
  refusal.Refuse();
  if (!refusal.client().Restart()) return NeedsHook("Restart()");
  refusal.ExpectRemembered("after a restart");
  return refusal.trial().Result();
}

Finding ARefusalOutlivesAPowerCut(ResourceSubject& subject) {
  RefusalTrial refusal(&subject);
  if (const auto obstacle = refusal.Obstacle()) return *obstacle;
  refusal.Refuse();
  if (!refusal.client().CutPower()) return NeedsPowerCut();
  refusal.ExpectRemembered("after a power cut");
  return refusal.trial().Result();
}

Finding ARefusalBindsAStandby(ResourceSubject& subject) {
  RefusalTrial refusal(&subject);
  if (const auto obstacle = refusal.Obstacle()) return *obstacle;
  ResourceClient& client = refusal.client();
  if (!client.has_fence()) return Finding::NotChecked(kNoFence);
  Resource* const standby = subject.standby_resource();
  if (standby == nullptr) return NeedsHook("standby_resource()");
  refusal.Refuse();
  client.Use(standby);
  client.FenceNextEpoch();
  refusal.ExpectRemembered("on a standby");
  return refusal.trial().Result();
}

Finding AFenceCoversRefusals(ResourceSubject& subject) {
  RefusalTrial refusal(&subject);
  if (const auto obstacle = refusal.Obstacle()) return *obstacle;
  ResourceClient& client = refusal.client();
  if (!client.has_fence()) return Finding::NotChecked(kNoFence);
  Resource* const standby = subject.standby_resource();
  if (standby == nullptr) return NeedsHook("standby_resource()");
  client.Use(standby);
  client.FenceNextEpoch();

  client.Use(nullptr);
  const Vote vote = refusal.SendOnce();
  refusal.trial().Expect(vote.kind == Vote::kNo && !vote.is_refusal,
                         "PrepareOnce of an older epoch must vote no on "
                         "refused_work(), and not as a refusal");
  client.Use(standby);
  refusal.ExpectKeyIsFree("PrepareOnce of an older epoch stored a refusal");
  return refusal.trial().Result();
}

Finding FindKeyShowsNoRefusal(ResourceSubject& subject) {
  RefusalTrial refusal(&subject);
  if (const auto obstacle = refusal.Obstacle()) return *obstacle;
  refusal.Refuse();
  const ResourceClient::Found found = refusal.client().FindKey(refusal.key());
  if (absl::IsUnimplemented(found.status()))
    return refusal.trial().BrokenOr(Finding::NotChecked(kNoFindKey));
  refusal.trial().Expect(found.ok() && !found->has_value(),
                         "FindKey did not report nullopt for a refused key");
  return refusal.trial().Result();
}

// The resource may repeat the write, so only a restart shows whether the
// refusal that it has voted is stored.
Finding AFailedRefusalIsReported(ResourceSubject& subject) {
  RefusalTrial refusal(&subject);
  if (const auto obstacle = refusal.Obstacle()) return *obstacle;
  if (refusal.trial().ok() && !subject.FailNextCommitOfStore())
    return NeedsFailedWrite();
  refusal.RefuseDespiteFailedWrite();
  if (!refusal.client().Restart()) return NeedsHook("Restart()");
  refusal.ExpectRemembered("after a failed write and a restart");
  return refusal.trial().Result();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
