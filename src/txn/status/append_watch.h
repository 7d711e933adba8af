// SPDX-License-Identifier: Apache-2.0
//
// AppendWatch: notices an append that is overdue, dropped or out of order. A
// role would otherwise wait for it in silence.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_TXN_STATUS_APPEND_WATCH_H_
#define TRIVET_SRC_TXN_STATUS_APPEND_WATCH_H_

#include <cstdint>
#include <deque>

#include "absl/base/thread_annotations.h"
#include "src/internal/mutex.h"
#include "src/txn/status/role_problems.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT AppendWatch {
 public:
  // Returns the number of the new append.
  uint64_t Begin(MonotonicTime now);
  void Complete(uint64_t append, bool is_ok);
  // Its callback was destroyed without a call.
  void Drop();

  // Adds a warning, and makes it the obstacle.
  void Warn(MonotonicTime now, RoleReport* report) const;

 private:
  mutable Mutex mu_;
  uint64_t completed_ ABSL_GUARDED_BY(mu_) = 0;
  std::deque<MonotonicTime> begins_ ABSL_GUARDED_BY(mu_);  // Of the others.
  bool has_dropped_ ABSL_GUARDED_BY(mu_) = false;
  bool has_reordered_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_STATUS_APPEND_WATCH_H_
