// SPDX-License-Identifier: Apache-2.0
//
// QueuedResource: a Resource that passes each call to `Tables`, your class
// with the data and its rules, on a thread of its own. The five methods of
// `Tables` may block, and each is one transaction. All but Identify get the
// participant's epoch, and must return kAborted if the data is fenced at a
// later one.

#ifndef TRIVET_EXAMPLES_17_OWN_ADAPTERS_QUEUED_RESOURCE_H_
#define TRIVET_EXAMPLES_17_OWN_ADAPTERS_QUEUED_RESOURCE_H_

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

template <typename Tables>
class QueuedResource final : public trivet::Resource {
 public:
  template <typename T>
  using Done = absl::AnyInvocable<void(T) &&>;
  using Vote = trivet::Vote;

  explicit QueuedResource(Tables tables) : tables_(std::move(tables)) {}

  // Identify and Fence run while the participant opens, and may block. With the
  // identity, trivet refuses a log and data that do not belong together.
  absl::StatusOr<Identity> Identify(const std::string& /*name*/) override {
    const std::scoped_lock lock(mutex_);
    return tables_.Identify();
  }

  absl::Status Fence(const std::string& /*name*/,
                     trivet::Epoch epoch) override {
    const std::scoped_lock lock(mutex_);
    absl::Status stored = tables_.Fence(epoch);
    if (stored.ok()) epoch_ = epoch;
    return stored;
  }

  void Prepare(const trivet::TxnId& id, std::string work,
               Done<Vote> done) override {
    PrepareOnce(id, {/*key=*/"", std::move(work), /*stores_refusal=*/false},
                std::move(done));
  }

  void PrepareOnce(const trivet::TxnId& id, KeyedWork request,
                   Done<Vote> done) override {
    const trivet::MonotonicTime deadline = thread_->Now() + kQueueTimeMax;
    Queue(std::move(done), [this, id, request, deadline](trivet::Epoch epoch) {
      // The transaction would time out anyway. After this vote, the coordinator
      // sends fewer requests at a time.
      if (thread_->Now() > deadline) return Vote::Overload("the store is slow");
      absl::StatusOr<Vote> vote =
          tables_.Prepare(epoch, id.ToString(), request);
      if (vote.ok()) return *std::move(vote);
      // After an error of the store, the branch may be prepared all the same.
      // The participant finds it through ListPrepared, and aborts it.
      return Vote::Failure(std::string(vote.status().message()));
    });
  }

  // After an error, trivet calls Apply again.
  void Apply(const trivet::TxnId& id, trivet::Decision decision,
             std::string /*work*/, Done<absl::Status> done) override {
    Queue(std::move(done), [this, id, decision](trivet::Epoch epoch) {
      return tables_.Apply(epoch, id.ToString(), decision);
    });
  }

  void ListPrepared(
      Done<absl::StatusOr<std::vector<trivet::TxnId>>> done) override {
    Queue(std::move(done),
          [this](trivet::Epoch epoch) { return tables_.ListPrepared(epoch); });
  }

 private:
  // Well below CoordinatorOptions::prepare_timeout, which is 5 s by default.
  static constexpr absl::Duration kQueueTimeMax = absl::Seconds(2);

  // The epoch is copied now. A call that is still queued when the participant
  // reopens then changes nothing.
  template <typename Result, typename Call>
  void Queue(Done<Result> done, Call call) {
    thread_->Post([this, epoch = epoch_.load(), run = std::move(call),
                   reply = std::move(done)]() mutable {
      std::unique_lock lock(mutex_);
      Result result = run(epoch);
      lock.unlock();  // `reply` may call the resource.
      std::move(reply)(std::move(result));
    });
  }

  std::atomic<trivet::Epoch> epoch_ = 0;
  std::mutex mutex_;  // It guards tables_.
  Tables tables_;

  // Last, so that it stops first. It runs one task at a time, in order.
  const std::unique_ptr<trivet::Executor> thread_ =
      trivet::ThreadExecutor::Create({/*threads=*/1}).value();
};

#endif  // TRIVET_EXAMPLES_17_OWN_ADAPTERS_QUEUED_RESOURCE_H_
