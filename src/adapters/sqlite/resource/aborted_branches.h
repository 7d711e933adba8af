// SPDX-License-Identifier: Apache-2.0
// AbortedBranches: tracks which branches were aborted before they voted, so
// that they stop occupying the file's only writer.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_RESOURCE_ABORTED_BRANCHES_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_RESOURCE_ABORTED_BRANCHES_H_

#include <sqlite3.h>

#include <chrono>
#include <map>

#include "absl/base/thread_annotations.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class AbortedBranches {
 public:
  // Abort affects a branch only between Add and Remove.
  void Add(const TxnId& id) {
    const MutexLock lock(&mu_);
    is_aborted_[id] = false;
  }
  void Remove(const TxnId& id) {
    const MutexLock lock(&mu_);
    is_aborted_.erase(id);
  }

  void Abort(const TxnId& id) {
    const MutexLock lock(&mu_);
    const auto found = is_aborted_.find(id);
    if (found != is_aborted_.end()) found->second = true;
  }
  bool IsAborted(const TxnId& id) const {
    const MutexLock lock(&mu_);
    const auto found = is_aborted_.find(id);
    return found != is_aborted_.end() && found->second;
  }

  // Returns the result of `run`, and interrupts its statements once `id` has
  // aborted. An interrupt also rolls back the other calls of the batch, so a
  // branch is never interrupted in its first 200 ms.
  template <typename Run>
  auto RunUnlessAborted(sqlite3* connection, const TxnId& id, Run run) const {
    constexpr int kInstructionsPerCheck = 10000;
    Running running = {this, &id,
                       Clock::now() + std::chrono::milliseconds(200)};
    sqlite3_progress_handler(connection, kInstructionsPerCheck, MustStop,
                             &running);
    auto result = run();
    sqlite3_progress_handler(connection, 0, nullptr, nullptr);
    return result;
  }

 private:
  using Clock = std::chrono::steady_clock;
  struct Running {
    const AbortedBranches* all;
    const TxnId* id;
    Clock::time_point safe_until;
  };

  static int MustStop(void* argument) {
    const auto& running = *static_cast<const Running*>(argument);
    return static_cast<int>(Clock::now() >= running.safe_until &&
                            running.all->IsAborted(*running.id));
  }

  mutable Mutex mu_;
  std::map<TxnId, bool> is_aborted_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_RESOURCE_ABORTED_BRANCHES_H_
