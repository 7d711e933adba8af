// SPDX-License-Identifier: Apache-2.0
//
// What a host on an event loop supplies to a transaction, in memory.

#ifndef TRIVET_TESTS_SUPPORT_OWN_ADAPTERS_H_
#define TRIVET_TESTS_SUPPORT_OWN_ADAPTERS_H_

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/mutex.h"
#include "src/txn/audit/markers.h"
#include "tests/support/memory_log_store.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {

// Completes each append in a task of the loop.
class LoopLog : public MemoryLogStore {
 public:
  explicit LoopLog(Executor* loop) : loop_(loop) {}

  void Append(Epoch epoch, std::vector<std::string> records,
              Durability durability, AppendDone done) override {
    loop_->Post([this, epoch, all = std::move(records), durability,
                 reply = std::move(done)]() mutable {
      MemoryLogStore::Append(epoch, std::move(all), durability,
                             std::move(reply));
    });
  }
  bool IsShared() const override { return is_shared; }

  bool is_shared = false;

 private:
  Executor* const loop_;
};

// One row with a lock, request keys and an identity. The work "no funds" is
// refused, and any other is its own result. Thread-safe.
class OneRow : public Resource {
 public:
  template <typename T>
  using Done = absl::AnyInvocable<void(T) &&>;

  absl::StatusOr<Identity> Identify(
      const std::string& /*participant*/) override {
    Identity identity = {"one row", Locked([&] { return epoch_; }), place};
    if (has_markers) internal::ResourceAccess::AnnounceMarkers(&identity);
    return identity;
  }
  absl::Status Fence(const std::string& /*participant*/, Epoch epoch) override {
    const internal::MutexLock lock(&mu_);
    if (epoch <= epoch_) return absl::AbortedError("stale epoch");
    epoch_ = epoch;
    return absl::OkStatus();
  }
  void ListPrepared(Done<absl::StatusOr<std::vector<TxnId>>> done) override {
    std::move(done)(Locked(
        [&] { return std::vector<TxnId>(is_held_ ? 1 : 0, holder_.id); }));
  }
  void Prepare(const TxnId& id, std::string work, Done<Vote> done) override {
    PrepareOnce(id, {id.ToString(), std::move(work), /*stores_refusal=*/false},
                std::move(done));
  }
  void PrepareOnce(const TxnId& id, KeyedWork request,
                   Done<Vote> done) override {
    std::move(done)(Locked([&] { return VoteOn(id, request); }));
  }
  void Apply(const TxnId& id, Decision decision, std::string work,
             Done<absl::Status> done) override {
    Locked([&] {
      if (!is_held_ || holder_.id != id) return;
      if (decision == Decision::kCommit) results_[holder_.key] = work;
      is_held_ = false;
    });
    std::move(done)(absl::OkStatus());
  }
  void FindKey(std::string key,
               Done<absl::StatusOr<std::optional<std::string>>> done) override {
    if (Locked([&] { return is_held_ && holder_.key == key; }))
      return std::move(done)(
          absl::UnavailableError(Vote::KeyInProgress().reason));
    std::move(done)(ResultOf(key));
  }

  std::optional<std::string> ResultOf(const std::string& key) {
    const internal::MutexLock lock(&mu_);
    if (results_.count(key) == 0) return std::nullopt;
    return results_.at(key);
  }

  std::string place;
  bool has_markers = false;

 private:
  template <typename Call>
  auto Locked(Call call) -> decltype(call()) {
    const internal::MutexLock lock(&mu_);
    return call();
  }

  Vote VoteOn(const TxnId& id, const KeyedWork& request) {
    const std::string& key = request.key;
    if (results_.count(key) != 0) return Vote::ReadOnly(results_.at(key));
    if (refused_.count(key) != 0) {
      return request.work == kNoFunds ? Vote::RepeatedRefusal(kNoFunds)
                                      : Vote::OtherWork();
    }
    if (is_held_ && holder_.id != id) {
      return holder_.key == key ? Vote::KeyInProgress()
                                : Vote::Conflict("the row is locked");
    }
    if (request.work == kNoFunds) {
      if (!request.stores_refusal) return Vote::Refusal(kNoFunds);
      refused_.insert(key);
      return Vote::StoredRefusal(kNoFunds);
    }
    is_held_ = true;
    holder_ = {id, key, ""};
    return Vote::Yes(request.work);
  }

  static constexpr char kNoFunds[] = "no funds";

  internal::Mutex mu_;
  Epoch epoch_ = 0;
  bool is_held_ = false;
  TxnContext holder_;
  std::map<std::string, std::string> results_;
  std::set<std::string> refused_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_OWN_ADAPTERS_H_
