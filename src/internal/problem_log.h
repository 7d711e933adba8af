// SPDX-License-Identifier: Apache-2.0
//
// ProblemLog: turns an object's current problems into a few lines of an
// EventLog.
//
// A problem gets one line when it begins and one when it ends. If it keeps
// coming back, its end is logged only after it has stayed away for up to five
// minutes.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_INTERNAL_PROBLEM_LOG_H_
#define TRIVET_SRC_INTERNAL_PROBLEM_LOG_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// How often a driver with a log looks for problems.
inline constexpr absl::Duration kProblemPoll = absl::Seconds(1);

// A fault that lasts for some time. `name` and `key` identify the problem, and
// the other fields may change while it lasts.
struct Problem {
  std::string name;
  std::string message;
  std::string key = {};
  // The problem is logged only once it has lasted this long.
  absl::Duration grace = {};
  // The problem is logged again for each new code. With kDataLoss, the line is
  // an error instead of a warning.
  absl::StatusCode code = absl::StatusCode::kUnavailable;
};

// The log shows this text in place of a resource's message about a branch of a
// transaction, because that message may quote the application's data.
inline constexpr char kWithheld[] =
    "(only in Status(), because it may quote a request)";

// The function that a LockedWorker runs sets this payload on its result if it
// has logged the error itself. The worker then does not log the error again.
inline constexpr char kLoggedPayload[] = "trivet/logged";

// Returns "CODE: message", without the error's payloads.
TRIVET_EXPORT std::string LogText(const absl::Status& error);

// Appends one Problem for each of `warnings`, which are the result of an
// object's SafetyWarnings().
TRIVET_EXPORT void AddSafetyWarnings(std::vector<std::string> warnings,
                                     std::vector<Problem>* problems);

class TRIVET_EXPORT ProblemLog {
 public:
  using Level = LogEvent::Level;

  // `log` may be null. Each message starts with `subject`, unless that is
  // empty.
  ProblemLog(const EventLog* log, std::string part, std::string subject)
      : log_(log), part_(std::move(part)), subject_(std::move(subject)) {}

  // Accepts and Write are thread-safe. Write has no rate limit.
  bool Accepts(Level level) const {
    return log_ != nullptr && log_->Accepts(level);
  }
  void Write(Level level, std::string name, const std::string& message) const;

  // Logs the problems that have begun or ended. `problems` must list all
  // current problems. Call Update regularly while HasPending is true.
  void Update(MonotonicTime now, const std::vector<Problem>& problems);

  // Logs a single event, as opposed to a lasting problem. After a burst of
  // events with the same name, further events are only counted. Note or Update
  // then logs the count at growing intervals.
  void Note(MonotonicTime now, Level level, const std::string& name,
            std::string message);

  // Logs the counts of the events that Note has omitted, without waiting for
  // the end of the interval.
  void Flush();

  // Whether a line may become due although the problems stay the same.
  bool HasPending() const;

 private:
  struct Episode {
    MonotonicTime since;
    std::optional<MonotonicTime> gone_since;
    // One bit for each status code that was logged. Reset to 0 when the
    // problem's end is logged.
    uint32_t logged_codes = 0;
    Level level = Level::kWarning;
    std::string message;
    // How long the problem must stay away before its end is logged.
    absl::Duration calm;
  };
  struct Burst {
    MonotonicTime until = MonotonicTime::InfinitePast();
    absl::Duration length;
    int lines_left = 0;
    uint64_t omitted = 0;
    Level level = Level::kWarning;
    std::string last;
  };

  void OnPresent(MonotonicTime now, const Problem& problem, Episode* episode);
  // Returns whether to forget the episode.
  bool OnAbsent(MonotonicTime now, const std::string& name, Episode* episode);
  void Advance(MonotonicTime now, const std::string& name, Burst* burst);
  void WriteOmitted(const std::string& name, Burst* burst);

  const EventLog* const log_;
  const std::string part_;
  const std::string subject_;
  std::map<std::pair<std::string, std::string>, Episode> episodes_;
  std::map<std::string, Burst> bursts_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_PROBLEM_LOG_H_
