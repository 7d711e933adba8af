// SPDX-License-Identifier: Apache-2.0
//
// Admission: limits the tries that RunOnce has under way, so that their
// branches do not time out in the participants' queues. The other callers wait
// here, in the order of their arrival.
//
// Each set of participants has its own limit, so a dead one delays no others.
// There is no limit at first. A try that meets overload sets it to half of the
// running tries. It then grows by one per round of answers, or by one per
// answer after an outage.
//
// Thread safety: thread-safe. Each Caller belongs to one thread.

#ifndef TRIVET_SRC_FACADES_ELECTED_ADMISSION_H_
#define TRIVET_SRC_FACADES_ELECTED_ADMISSION_H_

#include <cstddef>
#include <cstdint>
#include <limits>
#include <list>
#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT Admission {
 public:
  class Caller;
  enum Ending {
    kAnswered,    // With a commit or a refusal.
    kTurnedAway,  // By a participant that is overloaded.
    kTimedOut,
    kFailed,  // In a way that says nothing about the load.
  };

 private:
  using Participants = std::vector<std::string>;
  struct Lane {
    size_t callers = 0;
    size_t running = 0;
    std::list<Caller*> waiting;
    double limit = std::numeric_limits<double>::infinity();
    double proven =
        std::numeric_limits<double>::infinity();  // Growth slows down here.
    uint64_t answers = 0;
    uint64_t cuts = 0;
    MonotonicTime quick_at =
        MonotonicTime::InfinitePast();  // The last quick answer.
    std::string cause;                  // Of the last cut.
  };

  absl::Mutex mu_;
  std::map<Participants, Lane> lanes_ ABSL_GUARDED_BY(mu_);
};

class TRIVET_EXPORT Admission::Caller {
 public:
  Caller(Admission* admission, const std::vector<Branch>& branches);
  ~Caller();
  Caller(const Caller&) = delete;
  Caller& operator=(const Caller&) = delete;

  // Returns OK when a try may begin. Leave must follow.
  //   kResourceExhausted  Half of the time left has passed while others were
  //                       answered. A later try would have too little.
  //   kDeadlineExceeded   No try was answered. The message has the cause.
  absl::Status Enter(absl::Duration left);

  // The try has run from `begin` until `now`, and was allowed `timeout`.
  void Leave(Ending ending, MonotonicTime begin, MonotonicTime now,
             absl::Duration timeout, const std::string& cause);

 private:
  // REQUIRES: the mutex is held.
  void AdmitWaiting();

  Admission& admission_;
  std::map<Participants, Lane>::iterator lane_;
  absl::CondVar admitted_;
  bool is_admitted_ = false;
  // The lane's counts when this caller was admitted.
  uint64_t answers_ = 0;
  uint64_t cuts_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_ELECTED_ADMISSION_H_
