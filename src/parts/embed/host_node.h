// SPDX-License-Identifier: Apache-2.0
//
// HostNode: one node's coordinator, participant, stores and locks. Both Host
// and Cluster are built on this class.
//
// Thread safety: as for Host.

#ifndef TRIVET_SRC_PARTS_EMBED_HOST_NODE_H_
#define TRIVET_SRC_PARTS_EMBED_HOST_NODE_H_

#include <atomic>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/parts/embed/host_problems.h"
#include "src/parts/embed/host_stores.h"
#include "src/parts/embed/journal/journal.h"
#include "src/parts/embed/locks/host_locks.h"
#include "src/parts/embed/locks/stored_counter.h"
#include "src/parts/embed/locks/stored_registers.h"
#include "src/parts/embed/network/frame.h"
#include "src/parts/embed/network/router.h"
#include "src/parts/embed/network/stamps.h"
#include "src/parts/embed/rows/local_transactions.h"
#include "src/parts/embed/rows/one_write.h"
#include "src/parts/embed/rows/row_rules.h"
#include "src/txn/outcome.h"
#include "src/txn/requests/requests.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/polled_executor.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class TRIVET_EXPORT HostNode {
 public:
  template <typename T>
  using Done = Host::Done<T>;

  // Chooses the node that runs each *try*, which is one attempt of a request.
  class TryRunner {
   public:
    virtual ~TryRunner() = default;

    // Sends the try to another node, or passes it to RunTryHere.
    virtual void RunTry(std::vector<Branch> branches,
                        internal::RunOptions options,
                        internal::RunDone done) = 0;

    // Stops sending tries to other nodes. Runs `done` once no try that was
    // already sent can still commit.
    virtual void Drain(Executor::Task done) = 0;

    // Describes what Drain is still waiting for, or returns "" if there is
    // nothing.
    virtual std::string DescribeUnanswered() const = 0;
  };

  // The behavior that a Cluster adds to its node. For a Host, all the fields
  // are null.
  struct Extension {
    std::shared_ptr<RowRules> rules;
    // `receive` handles the kinds of messages that only a Cluster sends.
    std::function<bool(const Frame&)> receive;
    TryRunner* tries = nullptr;
  };

  HostNode();
  ~HostNode();

  absl::Status Open(KeyValueStore* store, HostOptions options,
                    Extension extension);

  // Runs all pending callbacks. If Open has succeeded, Close must be called
  // before this object is destroyed.
  void Close();

  void Run(internal::RunOptions options, std::vector<Branch> branches,
           absl::Duration timeout, internal::RunDone done,
           internal::Requests::Route route = nullptr);
  void Reroute() { requests_->Reroute(); }

  // Runs one attempt of a request on this node.
  // REQUIRES: `options.trace` starts with a logical timestamp; see WithStamp.
  void RunTryHere(std::vector<Branch> branches, internal::RunOptions options,
                  internal::RunDone done);

  // Returns whether a TxnObserver or a debug log is set. Every attempt must
  // then use two-phase commit, because observers and debug logs report votes,
  // and a one-phase commit has no votes.
  bool is_traced() const { return one_write_->is_traced(); }

  // Runs one transaction, without a retry.
  void TryOnce(std::vector<Branch> branches, internal::RunOptions options,
               internal::RunDone done);

  void Transact(LocalWork work, absl::Duration timeout, LocalDone done);
  void Stop(absl::Duration timeout, Done<absl::Status> done);
  absl::Status Health() const;
  absl::Status HealthOfRoles() const;
  HostStatus Status() const;
  std::set<TxnId> UnacknowledgedCommits() const;

  // Wraps `done` in a callback that any thread may call. `done` then runs as a
  // separate task on the event loop, so that an exception from `done` does not
  // unwind through trivet's code.
  template <typename T>
  Done<T> OnLoop(Done<T> done) {
    return [this, reply = std::move(done)](T result) mutable {
      if (reply == nullptr) return;
      {
        const internal::MutexLock lock(&mu_);
        answers_.emplace_back(
            [call = std::move(reply), value = std::move(result)]() mutable {
              std::move(call)(std::move(value));
            });
      }
      executor_->Post([this] { RunAnswer(); });
    };
  }

  // fd and Poll have no effect in a simulation, where the simulator runs the
  // node's tasks.
  int fd() const { return polled_ != nullptr ? polled_->fd() : -1; }
  void Poll() {
    if (polled_ != nullptr) polled_->Poll();
  }

  // This is the same clock as Journal::Now.
  MonotonicTime Now() const { return executor_->Now(); }
  Executor& executor() { return *executor_; }
  Router& router() { return *router_; }
  Journal& journal() const { return stores_->core->journal(); }
  LockClient* locks();  // REQUIRES: lock_nodes is not empty.

 private:
  absl::Status OpenExecutor(const KeyValueStore* store,
                            const HostOptions& options);
  absl::Status OpenRoles(const HostOptions& options);
  bool Receive(Frame frame);
  void SweepLocks();
  void Watch();
  HostProblems::Observation Observe() const;
  bool RunAnswer();
  void RunLastAnswers();
  std::string WhyNotStopped(absl::Duration timeout);
  void DrainRoles(size_t stop);
  void AwaitReleases(size_t stop, bool was_idle);
  void EndStop(size_t stop, absl::Status result);

  // The fields below are destroyed from last to first, so each field may use
  // only the fields above it. Only the executor's tasks are exempt from this
  // rule.
  Extension extension_;
  std::unique_ptr<HostProblems> problems_;
  std::unique_ptr<Executor> executor_;
  // Points to executor_, or is null in a simulation.
  PolledExecutor* polled_ = nullptr;
  internal::Mutex mu_;
  std::deque<Executor::Task> answers_ ABSL_GUARDED_BY(mu_);
  // One callback for each call of Stop. An element becomes null when its call
  // completes.
  std::vector<Done<absl::Status>> stops_ ABSL_GUARDED_BY(mu_);
  std::atomic<bool> is_stopping_{false};
  bool is_destroyed_ = false;
  StamplessObserver coordinator_observer_;
  StamplessObserver participant_observer_;
  std::unique_ptr<Router> router_;
  std::unique_ptr<HostStores> stores_;
  std::unique_ptr<StoredRegisters> registers_;
  std::unique_ptr<LocalTransactions> local_;
  std::unique_ptr<Participant> participant_;
  std::unique_ptr<Coordinator> coordinator_;
  std::unique_ptr<OneWrite> one_write_;
  std::unique_ptr<internal::Requests> requests_;
  HostLocks locks_;
  std::unique_ptr<StoredCounter> counter_;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_HOST_NODE_H_
