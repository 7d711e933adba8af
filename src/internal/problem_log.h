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

// A state that lasts. `name` and `key` identify it, and the rest may change.
struct Problem {
  std::string name;
  std::string message;
  std::string key = {};
  absl::Duration grace = {};  // It is logged once it has lasted this long.
  // Each new code is logged too. kDataLoss makes the line an error.
  absl::StatusCode code = absl::StatusCode::kUnavailable;
};

// Replaces a message that a resource has made for a branch.
inline constexpr char kWithheld[] =
    "(only in Status(), because it may quote a request)";

// On the result of a LockedWorker's work: the work has logged its error itself.
inline constexpr char kLoggedPayload[] = "trivet/logged";

// "CODE: message", without payloads.
TRIVET_EXPORT std::string LogText(const absl::Status& error);

// Appends the result of a method SafetyWarnings.
TRIVET_EXPORT void AddSafetyWarnings(std::vector<std::string> warnings,
                                     std::vector<Problem>* problems);

class TRIVET_EXPORT ProblemLog {
 public:
  using Level = LogEvent::Level;

  // `log` may be null. Each message starts with `subject`, unless that is
  // empty.
  ProblemLog(const EventLog* log, std::string part, std::string subject)
      : log_(log), part_(std::move(part)), subject_(std::move(subject)) {}

  // These two are thread-safe. Write has no limit.
  bool Accepts(Level level) const {
    return log_ != nullptr && log_->Accepts(level);
  }
  void Write(Level level, std::string name, const std::string& message) const;

  // Takes all current problems. Call it regularly while HasPending.
  void Update(MonotonicTime now, const std::vector<Problem>& problems);

  // Logs an event that has no end. After a burst with one name, further ones
  // are counted, and Note or Update logs their number at growing intervals.
  void Note(MonotonicTime now, Level level, const std::string& name,
            std::string message);

  // Logs those numbers now.
  void Flush();

  // Whether a line may become due although the problems stay the same.
  bool HasPending() const;

 private:
  struct Episode {
    MonotonicTime since;
    std::optional<MonotonicTime> gone_since;
    uint32_t logged_codes = 0;  // A bit for each. 0 again after its end.
    Level level = Level::kWarning;
    std::string message;
    absl::Duration calm;  // How long it must stay away.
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
