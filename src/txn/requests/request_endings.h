// SPDX-License-Identifier: Apache-2.0
//
// RequestEndings: counts how requests end, and reports when many of them fail.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_TXN_REQUESTS_REQUEST_ENDINGS_H_
#define TRIVET_SRC_TXN_REQUESTS_REQUEST_ENDINGS_H_

#include <cstdint>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/txn/status/sum_counters.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/txn_counters.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class RequestEndings {
 public:
  using Ending = uint64_t TxnCounters::*;

  void Count(Ending ending, MonotonicTime now) {
    const MutexLock lock(&mu_);
    ++(all_.*ending);
    if (now >= calm_at_) lately_ = {};
    ++(lately_.*ending);
    if (ending == &TxnCounters::requests_overloaded ||
        ending == &TxnCounters::requests_unanswered)
      calm_at_ = now + kCalmAfter;
  }

  TxnCounters AddedTo(const TxnCounters& counters) const {
    const MutexLock lock(&mu_);
    return Sum(counters, all_);
  }

  void AddProblem(MonotonicTime now, std::vector<Problem>* problems) const {
    const MutexLock lock(&mu_);
    const uint64_t failed =
        lately_.requests_overloaded + lately_.requests_unanswered;
    if (now >= calm_at_ || failed < kFailuresForProblem) return;
    problems->push_back(
        {"requests_failing",
         absl::StrCat(lately_.requests_overloaded,
                      " requests were rejected because of overload, and ",
                      lately_.requests_unanswered,
                      " got no answer in time, while ",
                      lately_.requests_committed,
                      " committed; the callers' errors name the cause")});
  }

 private:
  static constexpr uint64_t kFailuresForProblem = 10;
  static constexpr absl::Duration kCalmAfter = absl::Seconds(30);

  mutable Mutex mu_;
  TxnCounters all_ ABSL_GUARDED_BY(mu_);
  // The counts since the last period of kCalmAfter without a failure.
  TxnCounters lately_ ABSL_GUARDED_BY(mu_);
  MonotonicTime calm_at_ ABSL_GUARDED_BY(mu_) = MonotonicTime::InfinitePast();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REQUESTS_REQUEST_ENDINGS_H_
