// SPDX-License-Identifier: Apache-2.0
//
// ResourceClient: the participant that the promises of ResourceSuite share.

#ifndef TRIVET_SRC_TESTING_CONFORMANCE_RESOURCE_CLIENT_H_
#define TRIVET_SRC_TESTING_CONFORMANCE_RESOURCE_CLIENT_H_

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/random.h"
#include "src/testing/conformance/trial.h"
#include "src/txn/audit/markers.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

using Ids = std::vector<TxnId>;

inline constexpr char kNoFence[] = "the resource does not implement Fence";
inline constexpr char kNoPrepareOnce[] =
    "the resource does not implement PrepareOnce, which a request key needs";
inline constexpr char kNoFindKey[] = "the resource does not implement FindKey";
inline constexpr char kNoMarkers[] = "the resource keeps no markers";

inline testing::Finding NeedsFailedWrite() {
  return testing::Finding::NotChecked(
      "success after a failed write would go unnoticed; to make a write "
      "fail, implement FailNextCommitOfStore() in the subject");
}

// Returns a new key, which has the largest size and is no valid text.
inline std::string NewAwkwardKey() {
  std::string key = std::string("\0\xff'", 3) + UniqueId();
  key.resize(CommitOptions::kKeyBytesMax, 'k');
  return key;
}

template <typename T>
using Pending = std::shared_ptr<TrialCall<T>>;

// One participant's part in a transaction.
struct Part {
  TxnId id;
  std::string work;
  std::string key = {};
  bool stores_refusal = true;
};

// Calls the resource as a participant would. The Start methods return at once.
// After the trial has failed, no method calls or restarts the resource.
class ResourceClient {
 public:
  enum Mode { kWithoutMarkers, kWithMarkers };

  explicit ResourceClient(testing::ResourceSubject* subject,
                          Mode markers = kWithoutMarkers)
      : subject_(subject), markers_(markers), trial_(subject->pace()) {
    FenceNextEpoch();
  }

  // Serves under the name `participant`. The resource may refuse that name, so
  // the caller must call Fence itself.
  ResourceClient(testing::ResourceSubject* subject, std::string participant)
      : subject_(subject),
        markers_(kWithoutMarkers),
        participant_(std::move(participant)),
        trial_(subject->pace()) {}

  // These two return false if the subject lacks the hook.
  bool Restart() {
    if (trial_.ok() && !subject_->Restart()) return false;
    FenceNextEpoch();
    return true;
  }
  bool CutPower() {
    if (trial_.ok() && !subject_->RestartWithoutUnsyncedWrites()) return false;
    FenceNextEpoch();
    return true;
  }

  // Directs later calls to `standby`, or to the subject's resource if null.
  void Use(Resource* standby) { standby_ = standby; }

  absl::Status TryFence(Epoch epoch) {
    if (!trial_.ok()) return absl::CancelledError("the promise is broken");
    absl::Status status = markers_ == kWithMarkers
                              ? ResourceAccess::FenceWithMarkers(
                                    resource(), participant_, epoch, {})
                              : resource()->Fence(participant_, epoch);
    if (!absl::IsUnimplemented(status)) trial_.record()->Note("Fence", status);
    return status;
  }

  // Makes one attempt to fence the next epoch.
  absl::Status TryNextFence() { return TryFence(++epoch_); }

  // Calls Fence, and retries after any error that Fence's contract does not
  // list.
  absl::Status Fence(Epoch epoch) {
    absl::Status status;
    Retry([&] {
      status = TryFence(epoch);
      return status.ok() || absl::IsAborted(status) ||
             absl::IsInvalidArgument(status) || absl::IsUnimplemented(status);
    });
    return status;
  }

  void FenceNextEpoch(Epoch step = 1) {
    epoch_ += step;
    const absl::Status status = Fence(epoch_);
    has_fence_ = !absl::IsUnimplemented(status);
    trial_.Expect(status.ok() || !has_fence_,
                  "Fence refused a new epoch: " + status.ToString());
  }

  // Expects that `call` fails with kAborted, possibly after other errors.
  void ExpectDeposed(absl::FunctionRef<absl::Status()> call,
                     const std::string& method) {
    absl::Status status;
    Retry([&] {
      status = call();
      return status.ok() || absl::IsAborted(status);
    });
    trial_.Expect(absl::IsAborted(status),
                  method + " of an older epoch returned " + status.ToString() +
                      ", not kAborted");
    trial_.record()->Dismiss(status);
  }

  bool has_fence() const { return has_fence_; }
  Epoch epoch() const { return epoch_; }

  Part NewPart() { return {NewId(), subject_->NewWork()}; }
  Part Repeat(const Part& part) { return {NewId(), part.work, part.key}; }
  Part Unknown() { return {NewId(), ""}; }

  Pending<Vote> StartPrepare(const Part& part) {
    auto call = std::make_shared<TrialCall<Vote>>();
    if (!trial_.ok()) return call;
    const auto done = [record = trial_.record(), has_key = !part.key.empty(),
                       complete = trial_.CallbackOf(call)](Vote vote) {
      if (vote.kind == Vote::kNo)
        record->NoteNoVote(has_key ? "PrepareOnce" : "Prepare", vote.reason);
      complete(std::move(vote));
    };
    if (part.key.empty()) {
      resource()->Prepare(part.id, part.work, done);
    } else {
      resource()->PrepareOnce(part.id,
                              {part.key, part.work, part.stores_refusal}, done);
    }
    return call;
  }
  Pending<absl::Status> StartApply(const Part& part, Decision decision) {
    auto call = std::make_shared<TrialCall<absl::Status>>();
    if (!trial_.ok()) return call;
    resource()->Apply(part.id, decision, part.work,
                      trial_.CallbackOf(call, "Apply"));
    return call;
  }
  Pending<absl::StatusOr<Ids>> StartList() {
    auto call = std::make_shared<TrialCall<absl::StatusOr<Ids>>>();
    if (!trial_.ok()) return call;
    resource()->ListPrepared(trial_.CallbackOf(call, "ListPrepared"));
    return call;
  }

  template <typename T>
  T Wait(const Pending<T>& call) {
    return trial_.ResultOf(*call, T());
  }

  // Prepares a new transaction, retrying until the vote is yes. The result has
  // a valid id even if the trial fails.
  Part Prepare() {
    Part part = Unknown();
    const bool prepared = Retry([&] {
      part = NewPart();
      return Wait(StartPrepare(part)).kind == Vote::kYes;
    });
    trial_.Expect(prepared, "Prepare never voted yes despite free capacity");
    return part;
  }

  // Prepares new work under `id`.
  Part PrepareAs(const TxnId& id) {
    Part part = {id, subject_->NewWork()};
    trial_.Expect(
        Retry([&] { return Wait(StartPrepare(part)).kind == Vote::kYes; }),
        "Prepare never voted yes on the new id " + id.ToString() +
            "; compare each part of an id whole");
    return part;
  }

  // Prepares a transaction, and others whose ids differ from its id in one
  // part.
  std::vector<Part> PrepareAlike() {
    constexpr uint64_t kHighBit = uint64_t{1} << 32;
    std::vector<Part> parts = {Prepare()};
    std::vector<TxnId> ids(4, parts[0].id);
    ids[0].coordinator.insert(0, "a.");
    ids[1].coordinator += '0';
    ids[2].number.epoch += kHighBit;
    ids[3].number.sequence += kHighBit;
    for (const TxnId& id : ids) parts.push_back(PrepareAs(id));
    return parts;
  }

  // Sends `part` under new ids for as long as it gets a temporary no vote,
  // which is a no without Vote::is_refusal.
  Vote Request(Part* part) {
    Vote vote;
    Retry([&] {
      part->id = NewId();
      vote = Wait(StartPrepare(*part));
      return vote.kind != Vote::kNo || vote.is_refusal;
    });
    return vote;
  }

  // Prepares and aborts new work under a new key. This also waits until the
  // resource is connected, so that the next call reaches the store.
  bool HasPrepareOnce() {
    Part part = NewPart();
    part.key = UniqueId();
    const Vote vote = Request(&part);
    if (vote.cause == Vote::kNoPrepareOnce) return false;
    trial_.Expect(vote.kind == Vote::kYes,
                  "PrepareOnce did not vote yes on a new key");
    Apply(part, Decision::kAbort);
    return true;
  }

  absl::StatusOr<Resource::Identity> Identify() {
    absl::StatusOr<Resource::Identity> identity;
    Retry([&] {
      identity = resource()->Identify(participant_);
      if (absl::IsUnimplemented(identity.status())) return true;
      trial_.record()->Note("Identify", identity);
      return identity.ok();
    });
    trial_.Expect(identity.ok() || absl::IsUnimplemented(identity.status()),
                  "Identify failed on every retry");
    return identity;
  }

  using Found = absl::StatusOr<std::optional<std::string>>;
  Found TryFindKey(const std::string& key) {
    const auto call = std::make_shared<TrialCall<Found>>();
    if (trial_.ok())
      resource()->FindKey(key, trial_.CallbackOf(call, "FindKey"));
    return Wait(call);
  }
  Found FindKey(const std::string& key) {
    Found found;
    Retry([&] {
      found = TryFindKey(key);
      return found.ok() || absl::IsUnimplemented(found.status());
    });
    return found;
  }

  // Audits against a coordinator that has finished every transaction so far.
  AuditResult Audit(uint64_t commits) { return Audit(commits, coordinator_); }
  AuditResult Audit(uint64_t commits, const std::string& coordinator) {
    const TxnNumber horizon = {1, last_ + 1};
    const AuditRequest request = {
        horizon, CommitStatement{{1, 0}, horizon, {}, {}, commits}, {}, {}, {},
        {}};
    absl::StatusOr<AuditResult> result;
    Retry([&] {
      const auto call =
          std::make_shared<TrialCall<absl::StatusOr<AuditResult>>>();
      ResourceAccess::MarkersOf(resource())
          ->Audit(coordinator, request, trial_.CallbackOf(call, "Audit"));
      result = Wait(call);
      return result.ok() || absl::IsUnimplemented(result.status());
    });
    trial_.Expect(result.ok(), "Audit failed: " + result.status().ToString());
    return result.value_or(AuditResult());
  }

  void Apply(const Part& part, Decision decision) {
    absl::Status status;
    Retry([&] {
      status = Wait(StartApply(part, decision));
      return status.ok();
    });
    trial_.Expect(status.ok(),
                  "Apply failed on every retry: " + status.ToString());
  }

  Ids List() {
    absl::StatusOr<Ids> listed;
    Retry([&] {
      listed = Wait(StartList());
      return listed.ok();
    });
    trial_.Expect(listed.ok(), "ListPrepared failed on every retry");
    return listed.value_or(Ids());
  }

  void ExpectPrepared(const std::vector<Part>& parts) {
    Ids listed = List();
    Ids expected;
    expected.reserve(parts.size());
    for (const Part& part : parts) expected.push_back(part.id);
    std::sort(expected.begin(), expected.end());
    std::sort(listed.begin(), listed.end());
    trial_.Expect(
        listed == expected,
        "ListPrepared returned the wrong ids: " +
            std::to_string(listed.size()) + " listed, " +
            std::to_string(expected.size()) +
            " prepared; check that Prepare and Apply are durable, and that "
            "each part of an id is stored whole");
  }

  // Also expects that no transaction is prepared.
  void ExpectDone(int times, std::string_view after) {
    ExpectPrepared({});
    if (!trial_.ok()) return;
    const int done = subject_->CountDone();
    trial_.Expect(done == times, "work was done " + std::to_string(done) +
                                     " times, not " + std::to_string(times) +
                                     ", after " + std::string(after));
  }

  // Commits `parts`, which must be exactly the prepared transactions.
  void Commit(const std::vector<Part>& parts) {
    ExpectPrepared(parts);
    for (const Part& part : parts) Apply(part, Decision::kCommit);
    ExpectDone(static_cast<int>(parts.size()),
               "committing all prepared transactions");
  }

  Trial& trial() { return trial_; }

  // Retries because the resource may need time to connect.
  bool Retry(absl::FunctionRef<bool()> succeeds) {
    return trial_.Retry(succeeds);
  }

 private:
  Resource* resource() const {
    return standby_ != nullptr ? standby_ : subject_->resource();
  }
  TxnId NewId() { return {coordinator_, {1, ++last_}}; }

  testing::ResourceSubject* const subject_;
  const Mode markers_;
  // Unique, because earlier or concurrent test runs may use the same server.
  const std::string coordinator_ = "coordinator#" + UniqueId();
  const std::string participant_ = "participant-" + UniqueId();
  Resource* standby_ = nullptr;
  Epoch epoch_ = 0;
  bool has_fence_ = false;
  std::atomic<uint64_t> last_ = 0;
  Trial trial_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_CONFORMANCE_RESOURCE_CLIENT_H_
