// SPDX-License-Identifier: Apache-2.0
//
// Success after a failed write is no mistake in itself, because the resource
// may have repeated the write. These promises therefore restart the resource,
// and check that what it has reported is stored.

#include "src/testing/conformance/resource_failed_writes.h"

#include <algorithm>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/random.h"
#include "src/testing/conformance/resource_client.h"
#include "src/testing/conformance/trial.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using testing::Finding;
using testing::ResourceSubject;

// Makes one call of a resource meet a failed write.
class FailedWriteTrial {
 public:
  explicit FailedWriteTrial(ResourceSubject* subject)
      : subject_(subject), client_(subject) {}

  Finding RunPrepare(bool has_key) {
    // The first step waits until the resource is connected, so that the next
    // Prepare reaches the store.
    if (!has_key) {
      client_.Apply(client_.Prepare(), Decision::kAbort);
    } else if (!client_.HasPrepareOnce()) {
      return Finding::NotChecked(kNoPrepareOnce);
    }

    Part part = NewPart(has_key);
    if (!FailNextWrite()) return NeedsFailedWrite();
    if (!RetryUntilRestart([&] { return TryPrepare(&part); }))
      return trial().BrokenOr(NeedsHook("Restart()"));
    trial().Expect(
        IsListed(part),
        FalseSuccess(has_key ? "PrepareOnce voted yes" : "Prepare voted yes"));
    client_.Commit({part});
    trial().Expect(!has_key || client_.Request(&part).kind == Vote::kReadOnly,
                   FalseSuccess("PrepareOnce voted yes for a key"));
    return trial().Result();
  }

  Finding RunApply(Decision decision) {
    const Part part = client_.Prepare();
    if (!FailNextWrite()) return NeedsFailedWrite();
    if (!RetryUntilRestart([&] { return TryApply(part, decision); }))
      return trial().BrokenOr(NeedsHook("Restart()"));
    trial().Expect(!IsListed(part), FalseSuccess("Apply returned OK"));
    client_.ExpectDone(decision == Decision::kCommit ? 1 : 0,
                       "a failed write in Apply, and a restart");
    return trial().Result();
  }

  Finding RunFence() {
    if (!client_.has_fence()) return Finding::NotChecked(kNoFence);
    if (!FailNextWrite()) return NeedsFailedWrite();
    const absl::Status status = client_.TryNextFence();
    ExpectNotAborted("Fence", status);
    if (!trial().ok()) return trial().Result();
    // The client's Restart would store a later epoch, and so hide the loss.
    if (!subject_->Restart()) return NeedsHook("Restart()");
    if (status.ok()) {
      trial().Expect(absl::IsAborted(client_.Fence(client_.epoch())),
                     FalseSuccess("Fence returned OK"));
    }
    client_.FenceNextEpoch();
    return trial().Result();
  }

 private:
  static std::string FalseSuccess(const char* answer) {
    return absl::StrCat(answer,
                        " after a failed write, and the change is not stored; "
                        "choose the result only after the store has committed, "
                        "and undo changes in memory if the commit fails");
  }

  Trial& trial() { return client_.trial(); }

  // Returns false if the subject lacks the hook.
  bool FailNextWrite() {
    return !trial().ok() || subject_->FailNextCommitOfStore();
  }

  Part NewPart(bool has_key) {
    Part part = client_.NewPart();
    if (has_key) part.key = UniqueId();
    return part;
  }

  bool IsListed(const Part& part) {
    const Ids listed = client_.List();
    return std::find(listed.begin(), listed.end(), part.id) != listed.end();
  }

  // Repeats `attempt` until it succeeds, and then restarts the resource.
  // Returns false if the subject cannot restart.
  bool RetryUntilRestart(absl::FunctionRef<bool()> attempt) {
    if (!client_.Retry(attempt)) {
      // It is safe to refuse all writes after an error, as some stores do.
      trial().Advise(false,
                     "recover from a failed write without a restart, because a "
                     "participant only repeats its calls");
      if (!client_.Restart()) return false;
      trial().Expect(client_.Retry(attempt),
                     "the resource still fails after one failed write and a "
                     "restart");
    }
    return client_.Restart();
  }

  // Sends `part` under a new id, and returns whether the vote is yes.
  bool TryPrepare(Part* part) {
    // The previous no vote may have been uncertain, and have left a branch.
    if (has_voted_no_ && !AbortLeftovers()) return false;
    *part = client_.Repeat(*part);
    const Vote vote = client_.Wait(client_.StartPrepare(*part));
    trial().Expect(vote.kind != Vote::kReadOnly,
                   FalseSuccess("new work got a read-only vote"));
    trial().Advise(!vote.is_refusal,
                   "do not set Vote::is_refusal after a failed write, because "
                   "a retry may succeed");
    has_voted_no_ = vote.kind == Vote::kNo;
    return vote.kind == Vote::kYes;
  }

  bool AbortLeftovers() {
    const auto listed = client_.Wait(client_.StartList());
    return listed.ok() &&
           std::all_of(listed->begin(), listed->end(), [this](const TxnId& id) {
             return TryApply({id, ""}, Decision::kAbort);
           });
  }

  bool TryApply(const Part& part, Decision decision) {
    const absl::Status status =
        client_.Wait(client_.StartApply(part, decision));
    ExpectNotAborted("Apply", status);
    return status.ok();
  }

  void ExpectNotAborted(const char* method, const absl::Status& status) {
    trial().Expect(!absl::IsAborted(status),
                   absl::StrCat(method,
                                " returned kAborted for a failed write; that "
                                "code is only for a later epoch, and stops the "
                                "participant"));
  }

  ResourceSubject* const subject_;
  ResourceClient client_;
  bool has_voted_no_ = false;
};

}  // namespace

Finding AFailedPrepareIsReported(ResourceSubject& subject) {
  return FailedWriteTrial(&subject).RunPrepare(/*has_key=*/false);
}

Finding AFailedPrepareOnceIsReported(ResourceSubject& subject) {
  return FailedWriteTrial(&subject).RunPrepare(/*has_key=*/true);
}

Finding AFailedCommitIsReported(ResourceSubject& subject) {
  return FailedWriteTrial(&subject).RunApply(Decision::kCommit);
}

Finding AFailedAbortIsReported(ResourceSubject& subject) {
  return FailedWriteTrial(&subject).RunApply(Decision::kAbort);
}

Finding AFailedFenceIsReported(ResourceSubject& subject) {
  return FailedWriteTrial(&subject).RunFence();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
