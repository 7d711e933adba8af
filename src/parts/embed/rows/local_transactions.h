// SPDX-License-Identifier: Apache-2.0
//
// LocalTransactions: runs transactions that use only one store. Such a
// transaction reads and writes in a single step on the journal's thread. So it
// needs no row locks of its own, and only waits for rows that others have
// locked.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_EMBED_ROWS_LOCAL_TRANSACTIONS_H_
#define TRIVET_SRC_PARTS_EMBED_ROWS_LOCAL_TRANSACTIONS_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/parts/embed/core.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/embed/rows.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class LocalTransactions : private CoreUser {
 public:
  explicit LocalTransactions(std::shared_ptr<Core> core)
      : CoreUser(std::move(core)) {}
  ~LocalTransactions() { Close(); }

  // See Storage::TransactAsync.
  void Start(LocalWork work, absl::Duration timeout, LocalDone done);

  // Enforces deadlines while the store hangs. `cause` is the error that
  // describes the hang, or OK if the store is not hanging. During a hang, this
  // method fails each overdue call of Start with `cause`. It skips a call whose
  // LocalWork is running, because the LocalWork may still use the caller's
  // variables.
  void EndOverdue(const absl::Status& cause);

  // While the store hangs, returns whether EndOverdue has failed any call since
  // the hang began.
  bool has_ended_overdue() const { return has_ended_overdue_; }

  using CoreUser::Close;
  const std::shared_ptr<Core>& core() const { return core_; }

 private:
  class Request;
  enum class Phase { kUnchanged, kRunning, kWritten };
  struct Call {
    MonotonicTime deadline;
    LocalDone done;
    Phase phase = Phase::kUnchanged;
  };

  // Returns false if the call has already completed.
  bool SetPhase(uint64_t id, Phase phase);
  static void Answer(Call call, absl::StatusOr<std::string> result);
  void Finish(uint64_t id, absl::StatusOr<std::string> result);

  std::atomic<bool> has_ended_overdue_{false};
  internal::Mutex mu_;
  uint64_t last_id_ ABSL_GUARDED_BY(mu_) = 0;
  // A call stays in this map until it completes.
  std::map<uint64_t, Call> calls_ ABSL_GUARDED_BY(mu_);
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_ROWS_LOCAL_TRANSACTIONS_H_
