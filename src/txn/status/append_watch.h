// SPDX-License-Identifier: Apache-2.0
//
// AppendWatch: notices an append that is overdue or dropped, for which a role
// would otherwise wait in silence. It also warns of completions out of order.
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
  // Notes that the log has destroyed an append's callback without calling it.
  void Drop();

  // Adds the warnings to `report`. A problem that stalls the role also becomes
  // the report's RoleStatus::obstacle.
  void Warn(MonotonicTime now, RoleReport* report) const;

 private:
  mutable Mutex mu_;
  uint64_t oldest_ ABSL_GUARDED_BY(mu_) = 1;  // The oldest pending append.
  // When each append from `oldest_` on began; InfiniteFuture once it is over.
  std::deque<MonotonicTime> begins_ ABSL_GUARDED_BY(mu_);
  bool has_dropped_ ABSL_GUARDED_BY(mu_) = false;
  bool has_reordered_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_STATUS_APPEND_WATCH_H_
