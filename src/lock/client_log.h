// SPDX-License-Identifier: Apache-2.0
//
// ClientLog: writes a LockClient's events to its EventLog.
//
// Thread safety: IsNews is thread-safe. The other methods run as the client's
// callbacks, one at a time.

#ifndef TRIVET_SRC_LOCK_CLIENT_LOG_H_
#define TRIVET_SRC_LOCK_CLIENT_LOG_H_

#include <atomic>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/problem_log.h"
#include "src/lock/observation.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ClientLog {
 public:
  ClientLog(const EventLog* log, absl::Duration ttl)
      : log_(log, "lock", ""), ttl_(ttl) {}

  // Returns whether to call Add for `seen`. The answer is cheap, and false for
  // a healthy lock cycle. Call it once for each observation, in order.
  bool IsNews(const Observation& seen);

  // Logs `seen`. Returns whether the caller should now call Update, with
  // nullopt for `retries`.
  bool Add(MonotonicTime now, const Observation& seen, std::string_view lock);

  // `retries` is the result of LeaseTable::StatusOfRetries.
  void Update(MonotonicTime now, const std::optional<absl::Status>& retries,
              std::vector<std::string> safety_warnings);

  ProblemLog* problems() { return &log_; }
  bool HasPending() const { return log_.HasPending(); }
  void Flush() { log_.Flush(); }

 private:
  ProblemLog log_;
  const absl::Duration ttl_;
  // After a lease is lost, a refusal does not count as a recovery of the store
  // until this time. A store that fails only its writes still refuses the lock,
  // for as long as it has the lost lease.
  MonotonicTime refusals_count_from_ = MonotonicTime::InfinitePast();
  MonotonicTime grace_is_news_from_ = MonotonicTime::InfinitePast();
  // True if the store's next reply is news. That holds for the first reply,
  // after which the store's safety warnings are known, and for the first reply
  // after each failure.
  std::atomic<bool> awaits_reply_{true};
  bool has_replied_ = false;
  // The store's latest failure, or OK if the store has answered since.
  absl::Status failure_;
  // True if the current failure has made a user's call fail.
  bool has_ended_call_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_CLIENT_LOG_H_
