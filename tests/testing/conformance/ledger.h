// SPDX-License-Identifier: Apache-2.0
//
// Ledger: a resource with every optional method, on a store whose commits can
// fail. A work is the name of the row that it locks. For one thread.

#ifndef TRIVET_TESTS_TESTING_CONFORMANCE_LEDGER_H_
#define TRIVET_TESTS_TESTING_CONFORMANCE_LEDGER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tests/testing/conformance/resource_with_markers.h"
#include "trivet/host/log_store.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet::ledger {

// What the resource does when its store fails to commit.
enum class Habit {
  // These keep the contract.
  kReports,
  kRetries,
  kPreparesAfterItsNo,  // Votes no, and then repeats the write.
  kStopsUntilRestart,
  kRefuses,

  kIgnoresInPrepare,
  kIgnoresInPrepareOnce,
  kIgnoresInCommit,
  kIgnoresInAbort,
  kIgnoresInFence,
  kIgnoresAndCaches,  // Only a restart shows the loss.
  kReportsButCaches,  // A repeated Apply then finds nothing to do.
  kReturnsAborted,
};

// A mistake in how the resource keeps the refusals of keys.
enum class RefusalFlaw {
  kNone,
  kVotesPlainly,  // It was ported only by its signature.
  kForgets,
  kFindsOnlyIfItStores,
  kLosesTheReason,
  kLosesTheCode,
  kIgnoresTheWork,
  kAlwaysStores,
  kOnlyInMemory,
  kNotSynced,
  kLoadedOnlyAtOpen,
  kNotFenced,
  kStoredBeforeTheFence,  // Its vote is right, but the refusal stays.
  kShownByFindKey,
  kIgnoresAFailedWrite,
  kPlainAfterAFailedWrite,
};

inline constexpr char kRefusedWork[] = "refused";

using Refusals = std::map<std::string, std::string>;  // The work, by key.

struct Branch {
  std::string work;
  std::string key;
};

struct Tables {
  Epoch epoch = 0;
  std::map<TxnId, Branch> prepared;
  std::map<TxnId, Branch> committed;
  Refusals refused;
};

struct Store {
  Tables tables;
  bool fails_next_commit = false;
};

template <typename T>
using Done = absl::AnyInvocable<void(T) &&>;

class Ledger final : public ResourceWithMarkers {
 public:
  Ledger(Habit habit, RefusalFlaw flaw, Store* store)
      : habit_(habit), flaw_(flaw), store_(*store) {
    if (flaw == RefusalFlaw::kLoadedOnlyAtOpen) memory_ = Read().refused;
  }

  absl::Status Fence(const std::string&, Epoch epoch) override {
    Tables next = Read();
    if (epoch <= next.epoch) return Deposed();
    next.epoch = epoch;
    absl::Status status = Write(next, Habit::kIgnoresInFence);
    if (status.ok()) epoch_ = epoch;
    return status;
  }
  absl::StatusOr<Identity> Identify(const std::string&) override {
    return IdentityAt(Read().epoch);
  }

  void ListPrepared(Done<absl::StatusOr<std::vector<TxnId>>> done) override {
    if (IsDeposed()) return std::move(done)(Deposed());
    std::vector<TxnId> ids;
    for (const auto& [id, branch] : Read().prepared) ids.push_back(id);
    std::move(done)(ids);
  }
  void Prepare(const TxnId& id, std::string work, Done<Vote> done) override {
    std::move(done)(
        VoteOn(id, {"", std::move(work), /*stores_refusal=*/false}));
  }
  void PrepareOnce(const TxnId& id, KeyedWork request,
                   Done<Vote> done) override {
    std::move(done)(VoteOn(id, request));
  }
  void Apply(const TxnId& id, Decision decision, std::string,
             Done<absl::Status> done) override {
    std::move(done)(End(id, decision));
  }

  void FindKey(std::string key,
               Done<absl::StatusOr<std::optional<std::string>>> done) override {
    if (WithKey(Read().prepared, key) != nullptr)
      return std::move(done)(absl::UnavailableError("the key is prepared"));
    std::optional<std::string> result;
    if (WithKey(Read().committed, key) != nullptr) result = "";
    if (flaw_ == RefusalFlaw::kShownByFindKey && Read().refused.count(key) > 0)
      result = kReason;
    std::move(done)(result);
  }
  void Audit(const std::string& coordinator, AuditRequest request,
             Done<absl::StatusOr<AuditResult>> done) override {
    uint64_t commits = 0;
    for (const auto& [id, branch] : Read().committed)
      commits += id.coordinator == coordinator ? 1 : 0;
    const bool agrees =
        request.statement && request.statement->acknowledged == commits;
    std::move(done)(AuditResult{true, {}, agrees ? "" : "another count"});
  }

 private:
  static constexpr char kReason[] = "as asked";
  static constexpr absl::StatusCode kCode = absl::StatusCode::kOutOfRange;

  static absl::Status Deposed() { return absl::AbortedError("a later epoch"); }

  static const Branch* WithKey(const std::map<TxnId, Branch>& branches,
                               const std::string& key) {
    for (const auto& [id, branch] : branches) {
      if (!key.empty() && branch.key == key) return &branch;
    }
    return nullptr;
  }

  bool IsDeposed() const { return epoch_ != Read().epoch; }

  const Tables& Read() const { return cache_ ? *cache_ : store_.tables; }

  // `mistake` is the habit that ignores a failure of this write.
  absl::Status Write(const Tables& next, std::optional<Habit> mistake) {
    if (habit_ == Habit::kIgnoresAndCaches ||
        habit_ == Habit::kReportsButCaches)
      cache_ = next;
    const bool fails =
        std::exchange(store_.fails_next_commit, false) || has_stopped_;
    if (!fails || habit_ == Habit::kRetries) {
      store_.tables = next;
      return absl::OkStatus();
    }
    if (habit_ == mistake || habit_ == Habit::kIgnoresAndCaches)
      return absl::OkStatus();
    if (habit_ == Habit::kReturnsAborted) return absl::AbortedError("rollback");
    has_stopped_ = habit_ == Habit::kStopsUntilRestart;
    return absl::UnavailableError("the disk is full");
  }

  std::optional<Vote> FindRefusal(const KeyedWork& request) const {
    const bool uses_memory = flaw_ == RefusalFlaw::kOnlyInMemory ||
                             flaw_ == RefusalFlaw::kLoadedOnlyAtOpen;
    const Refusals& refusals = uses_memory ? memory_ : Read().refused;
    const auto found = refusals.find(request.key);
    if (found == refusals.end() ||
        (flaw_ == RefusalFlaw::kFindsOnlyIfItStores && !request.stores_refusal))
      return std::nullopt;
    if (found->second != request.work && flaw_ != RefusalFlaw::kIgnoresTheWork)
      return Vote::OtherWork();
    if (flaw_ == RefusalFlaw::kLosesTheCode)
      return Vote::RepeatedRefusal(kReason);
    return Vote::RepeatedRefusal(
        flaw_ == RefusalFlaw::kLosesTheReason ? "" : kReason, kCode);
  }

  absl::Status StoreRefusal(const KeyedWork& request) {
    memory_[request.key] = request.work;
    if (flaw_ == RefusalFlaw::kForgets || flaw_ == RefusalFlaw::kOnlyInMemory)
      return absl::OkStatus();
    Tables next = Read();
    next.refused[request.key] = request.work;
    absl::Status status = Write(next, /*mistake=*/std::nullopt);
    if (!status.ok()) memory_.erase(request.key);
    return status;
  }

  Vote Refuse(const KeyedWork& request) {
    if (flaw_ == RefusalFlaw::kAlwaysStores && !request.key.empty() &&
        !request.stores_refusal)
      StoreRefusal(request).IgnoreError();
    if (!request.stores_refusal || flaw_ == RefusalFlaw::kVotesPlainly)
      return Vote::Refusal(kReason, kCode);
    const absl::Status status = StoreRefusal(request);
    if (status.ok() || flaw_ == RefusalFlaw::kIgnoresAFailedWrite)
      return Vote::StoredRefusal(kReason, kCode);
    return flaw_ == RefusalFlaw::kPlainAfterAFailedWrite
               ? Vote::Refusal(kReason, kCode)
               : Vote::Failure(status.ToString());
  }

  Vote VoteWhileDeposed(const KeyedWork& request) {
    if (request.work == kRefusedWork) {
      if (flaw_ == RefusalFlaw::kNotFenced) return Refuse(request);
      if (flaw_ == RefusalFlaw::kStoredBeforeTheFence)
        StoreRefusal(request).IgnoreError();
    }
    return Vote::Failure("a later epoch");
  }

  Vote VoteOn(const TxnId& id, const KeyedWork& request) {
    if (IsDeposed()) return VoteWhileDeposed(request);
    const Branch branch = {request.work, request.key};
    if (const Branch* const known = WithKey(Read().committed, branch.key))
      return known->work == branch.work ? Vote::ReadOnly() : Vote::OtherWork();
    if (const std::optional<Vote> refusal = FindRefusal(request))
      return *refusal;
    if (WithKey(Read().prepared, branch.key) != nullptr)
      return Vote::KeyInProgress();
    if (branch.work == kRefusedWork) return Refuse(request);
    for (const auto& [other_id, other] : Read().prepared) {
      if (other_id != id && other.work == branch.work)
        return Vote::Conflict("the row is locked");
    }
    Tables next = Read();
    next.prepared[id] = branch;
    const absl::Status status =
        Write(next, branch.key.empty() ? Habit::kIgnoresInPrepare
                                       : Habit::kIgnoresInPrepareOnce);
    if (status.ok()) return Vote::kYes;
    if (habit_ == Habit::kPreparesAfterItsNo) store_.tables = next;
    if (habit_ == Habit::kRefuses) return Vote::Refusal(status.ToString());
    return Vote::Failure(status.ToString());
  }

  absl::Status End(const TxnId& id, Decision decision) {
    if (IsDeposed()) return Deposed();
    const bool commits = decision == Decision::kCommit;
    Tables next = Read();
    auto branch = next.prepared.extract(id);
    if (branch.empty()) {
      const bool is_lost = commits && next.committed.count(id) == 0;
      return is_lost ? absl::DataLossError("no marker") : absl::OkStatus();
    }
    if (commits) next.committed.insert(std::move(branch));
    return Write(next,
                 commits ? Habit::kIgnoresInCommit : Habit::kIgnoresInAbort);
  }

  const Habit habit_;
  const RefusalFlaw flaw_;
  Store& store_;
  std::optional<Tables> cache_;
  Refusals memory_;
  Epoch epoch_ = 0;
  bool has_stopped_ = false;
};

class LedgerSubject : public testing::ResourceSubject {
 public:
  explicit LedgerSubject(Habit habit = Habit::kReports,
                         RefusalFlaw flaw = RefusalFlaw::kNone)
      : habit_(habit), flaw_(flaw) {}

  Resource* resource() override { return primary_.get(); }
  Resource* standby_resource() override { return &standby_; }
  testing::Pace pace() const override { return pace_; }
  std::string NewWork() override { return std::to_string(++works_); }
  std::string NewWorkOfTheLargestSize() override { return NewWork(); }
  std::string refused_work() override { return kRefusedWork; }
  std::pair<std::string, std::string> NewConflictingWorkPair() override {
    return {"row", "row"};
  }
  std::pair<std::string, std::string> NewDependentWorkPair() override {
    return {"row", "row"};
  }
  int CountDone() override {
    return static_cast<int>(store_.tables.committed.size());
  }
  bool Restart() override {
    primary_ = std::make_unique<Ledger>(habit_, flaw_, &store_);
    return true;
  }
  bool RestartWithoutUnsyncedWrites() override {
    if (flaw_ == RefusalFlaw::kNotSynced) store_.tables.refused.clear();
    return Restart();
  }
  bool FailNextCommitOfStore() override {
    store_.fails_next_commit = true;
    return true;
  }

 private:
  const Habit habit_;
  const RefusalFlaw flaw_;
  const testing::Pace pace_{[](absl::Duration) {}};
  Store store_;
  int works_ = 0;
  std::unique_ptr<Ledger> primary_ =
      std::make_unique<Ledger>(habit_, flaw_, &store_);
  Ledger standby_{habit_, flaw_, &store_};
};

}  // namespace trivet::ledger

#endif  // TRIVET_TESTS_TESTING_CONFORMANCE_LEDGER_H_
