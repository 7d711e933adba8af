// SPDX-License-Identifier: Apache-2.0
//
// Admission: limits how many tries (attempts of requests) run at once at one
// set of participants, so that their branches do not time out in the
// participants' queues.
//
// There is no limit at first. When a try meets overload, the limit is cut to
// half of the running tries. As in TCP's congestion control, it then grows by
// one for each full window of answers, or by one for each answer after an
// outage. It stops growing once tries take more than half of their timeout,
// because a try that times out wastes the participants' work.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_REQUESTS_ADMISSION_H_
#define TRIVET_SRC_TXN_REQUESTS_ADMISSION_H_

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT Admission {
 public:
  enum Ending {
    kAnswered,    // The try ended with a commit or a refusal.
    kTurnedAway,  // A participant or the coordinator was overloaded.
    kTimedOut,
    kFailed,  // The failure says nothing about the load.
  };

  // One running try.
  struct Ticket {
    MonotonicTime begin;
    absl::Duration timeout;
    // The values of `answers_` and `cuts_` when the try began.
    uint64_t answers = 0;
    uint64_t cuts = 0;
  };

  bool HasRoom() const { return static_cast<double>(running_ + 1) <= limit_; }

  // Counts a try as running. The caller must pass the ticket to Leave when the
  // try ends.
  Ticket Enter(MonotonicTime now, absl::Duration timeout);
  void Leave(const Ticket& ticket, Ending ending, MonotonicTime now,
             const std::string& cause);

  // Lowers the limit when an outage ends, because `backlog` waiting requests
  // are about to start at once.
  void StartSlowly(size_t backlog);

  size_t running() const { return running_; }
  uint64_t answers() const { return answers_; }
  // Why the limit was last lowered.
  const std::string& cause() const { return cause_; }

 private:
  static constexpr double kNoLimit = std::numeric_limits<double>::infinity();

  size_t running_ = 0;
  double limit_ = kNoLimit;
  // The limit grows quickly up to this value, and slowly above it, like TCP's
  // slow-start threshold.
  double proven_ = kNoLimit;
  uint64_t answers_ = 0;
  uint64_t time_outs_ = 0;
  uint64_t cuts_ = 0;
  MonotonicTime last_quick_answer_ = MonotonicTime::InfinitePast();
  absl::Duration fastest_ = absl::InfiniteDuration();
  std::string cause_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REQUESTS_ADMISSION_H_
