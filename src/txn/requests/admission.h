// SPDX-License-Identifier: Apache-2.0
//
// Admission: limits the tries that run at one set of participants, so that
// their branches do not time out in the participants' queues.
//
// There is no limit at first. A try that meets overload sets it to half of the
// running tries. It then grows by one per round of answers, or by one per
// answer after an outage. It stops growing once tries queue for half of their
// time, because those that time out waste the participants' work.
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
    kAnswered,    // With a commit or a refusal.
    kTurnedAway,  // By a participant that is overloaded.
    kTimedOut,
    kFailed,  // In a way that says nothing about the load.
  };

  // One running try.
  struct Ticket {
    MonotonicTime begin;
    absl::Duration timeout;
    uint64_t answers = 0;  // This and the next: the counts at `begin`.
    uint64_t cuts = 0;
  };

  bool HasRoom() const { return static_cast<double>(running_ + 1) <= limit_; }

  // REQUIRES: Leave follows.
  Ticket Enter(MonotonicTime now, absl::Duration timeout);
  void Leave(const Ticket& ticket, Ending ending, MonotonicTime now,
             const std::string& cause);

  // Lowers the limit before `backlog` requests come at once after an outage.
  void StartSlowly(size_t backlog);

  size_t running() const { return running_; }
  uint64_t answers() const { return answers_; }
  // Why the limit was last lowered.
  const std::string& cause() const { return cause_; }

 private:
  static constexpr double kNoLimit = std::numeric_limits<double>::infinity();

  size_t running_ = 0;
  double limit_ = kNoLimit;
  double proven_ = kNoLimit;  // Growth slows down here.
  uint64_t answers_ = 0;
  uint64_t cuts_ = 0;
  MonotonicTime last_quick_answer_ = MonotonicTime::InfinitePast();
  absl::Duration fastest_ = absl::InfiniteDuration();
  std::string cause_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REQUESTS_ADMISSION_H_
