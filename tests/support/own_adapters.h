// SPDX-License-Identifier: Apache-2.0
//
// What a host on an event loop supplies to a transaction, in memory.

#ifndef TRIVET_TESTS_SUPPORT_OWN_ADAPTERS_H_
#define TRIVET_TESTS_SUPPORT_OWN_ADAPTERS_H_

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/mutex.h"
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
    return Locked([&] {
      return Identity{"one row", epoch_, place, has_markers};
    });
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
    PrepareOnce(id, id.ToString(), std::move(work), std::move(done));
  }
  void PrepareOnce(const TxnId& id, std::string key, std::string work,
                   Done<Vote> done) override {
    std::move(done)(Locked([&] { return VoteOn(id, key, work); }));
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
      return std::move(done)(absl::UnavailableError(kKeyInProgress));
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

  Vote VoteOn(const TxnId& id, const std::string& key,
              const std::string& work) {
    Vote vote(Vote::kYes);
    if (results_.count(key) != 0) {
      vote.kind = Vote::kReadOnly;
      vote.result = results_.at(key);
    } else if (is_held_ && holder_.id != id) {
      if (holder_.key == key) return {Vote::kNo, kKeyInProgress};
      vote = {Vote::kNo, "the row is locked"};
      vote.obstacle = Vote::kConflict;
    } else if (work == "no funds") {
      vote = {Vote::kNo, work};
      vote.is_refusal = true;
    } else {
      is_held_ = true;
      holder_ = {id, key, ""};
      vote.result = work;
    }
    return vote;
  }

  internal::Mutex mu_;
  Epoch epoch_ = 0;
  bool is_held_ = false;
  TxnContext holder_;
  std::map<std::string, std::string> results_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_OWN_ADAPTERS_H_
