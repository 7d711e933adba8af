// SPDX-License-Identifier: Apache-2.0

#include "src/internal/problem_log.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/event_names.h"
#include "src/internal/runbooks.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr absl::Duration kCalmMin = absl::Seconds(10);
constexpr absl::Duration kCalmMax = absl::Minutes(5);
constexpr absl::Duration kBurstMin = absl::Minutes(1);
constexpr absl::Duration kBurstMax = absl::Hours(1);
// The factor by which Episode::calm and Burst::length grow.
constexpr int kGrowth = 6;
constexpr int kLinesPerBurst = 3;
constexpr char kSafetyWarning[] = "safety_warning";

// Returns `warning` without its numbers and quoted names. A warning can be
// recognized only by its text, and those parts change from call to call.
std::string FixedPartOf(const std::string& warning) {
  std::string fixed;
  bool is_quoted = false;
  bool is_number = false;  // A number includes its unit, as in "5s".
  for (const char c : warning) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"') is_quoted = !is_quoted;
    is_number = absl::ascii_isdigit(byte) || (is_number && c != ' ');
    if (!is_quoted && !is_number) fixed += c;
  }
  return fixed;
}

}  // namespace

std::string LogText(const absl::Status& error) {
  return error.ToString(absl::StatusToStringMode::kWithNoExtraData);
}

void AddSafetyWarnings(std::vector<std::string> warnings,
                       std::vector<Problem>* problems) {
  std::map<std::string, int> alike;
  for (std::string& warning : warnings) {
    // Ignore the advice at the end of the warning, because the advice may
    // change while the problem lasts.
    const std::string fixed =
        FixedPartOf(warning.substr(0, warning.rfind("; ")));
    problems->push_back({kSafetyWarning, std::move(warning),
                         absl::StrCat(fixed, ++alike[fixed])});
  }
}

void ProblemLog::Write(Level level, std::string name,
                       const std::string& message) const {
  if (!Accepts(level)) return;
  log_->Write({level, part_, std::move(name),
               WithRunbookLast(subject_.empty() ? message
                                                : subject_ + ": " + message)});
}

void ProblemLog::Update(MonotonicTime now,
                        const std::vector<Problem>& problems) {
  std::set<const Episode*> present;
  bool has_new_warning = false;
  for (const Problem& problem : problems) {
    const auto [at, is_new] =
        episodes_.try_emplace({problem.name, problem.key});
    if (is_new) at->second.since = now;
    has_new_warning |=
        problem.name == kSafetyWarning && at->second.logged_codes == 0;
    OnPresent(now, problem, &at->second);
    present.insert(&at->second);
  }
  for (auto at = episodes_.begin(); at != episodes_.end();) {
    // If a safety warning vanishes just as a new one appears, its text may
    // merely have changed. So do not log that the old warning has ended.
    const std::string& name = at->first.first;
    const bool is_replaced = has_new_warning && name == kSafetyWarning;
    const bool is_over = present.count(&at->second) == 0 &&
                         (is_replaced || OnAbsent(now, name, &at->second));
    at = is_over ? episodes_.erase(at) : std::next(at);
  }
  for (auto& [name, burst] : bursts_) Advance(now, name, &burst);
}

void ProblemLog::OnPresent(MonotonicTime now, const Problem& problem,
                           Episode* episode) {
  if (episode->gone_since.has_value() && episode->logged_codes == 0) {
    episode->since = now;
    if (now - *episode->gone_since >= 2 * kCalmMax) episode->calm = {};
  }
  episode->gone_since.reset();
  const uint32_t code = 1U << (static_cast<uint32_t>(problem.code) % 32);
  if ((episode->logged_codes & code) != 0 ||
      now - episode->since < problem.grace)
    return;
  const Level level = problem.code == absl::StatusCode::kDataLoss
                          ? Level::kError
                          : Level::kWarning;
  episode->level =
      episode->logged_codes == 0 ? level : std::max(level, episode->level);
  episode->logged_codes |= code;
  episode->message = problem.message;
  Write(level, problem.name, problem.message);
}

bool ProblemLog::OnAbsent(MonotonicTime now, const std::string& name,
                          Episode* episode) {
  const MonotonicTime end = episode->gone_since.value_or(now);
  episode->gone_since = end;
  if (episode->logged_codes == 0) return now - end >= 2 * kCalmMax;
  if (now - end < episode->calm) return false;
  episode->logged_codes = 0;
  episode->calm = std::clamp(kGrowth * episode->calm, kCalmMin, kCalmMax);
  Write(episode->level, name + event_name::kEnded,
        absl::StrCat("over after ",
                     absl::FormatDuration(
                         absl::Ceil(end - episode->since, absl::Seconds(1))),
                     "; it was: ", WithoutRunbook(episode->message)));
  return false;
}

void ProblemLog::Note(MonotonicTime now, Level level, const std::string& name,
                      std::string message) {
  if (!Accepts(level)) return;
  Burst& burst = bursts_[name];
  Advance(now, name, &burst);
  if (now >= burst.until) {
    // A new burst begins only after a long silence, so that a steady trickle of
    // events is limited too.
    const bool is_new = now >= burst.until + 2 * kCalmMax;
    if (is_new) burst.lines_left = kLinesPerBurst;
    burst.lines_left = std::max(burst.lines_left, 1);
    burst.length =
        is_new ? kBurstMin : std::min(kGrowth * burst.length, kBurstMax);
    burst.until = now + burst.length;
  }
  if (burst.lines_left > 0) {
    --burst.lines_left;
    return Write(level, name, message);
  }
  ++burst.omitted;
  burst.level = level;
  burst.last = std::move(message);
}

void ProblemLog::Advance(MonotonicTime now, const std::string& name,
                         Burst* burst) {
  if (now >= burst->until) WriteOmitted(name, burst);
}

void ProblemLog::WriteOmitted(const std::string& name, Burst* burst) {
  if (burst->omitted == 0) return;
  Write(burst->level, name,
        absl::StrCat(std::exchange(burst->omitted, 0),
                     " more of these; the last was: ", burst->last));
}

void ProblemLog::Flush() {
  for (auto& [name, burst] : bursts_) WriteOmitted(name, &burst);
}

bool ProblemLog::HasPending() const {
  for (const auto& [id, episode] : episodes_) {
    if (episode.gone_since.has_value() == (episode.logged_codes != 0))
      return true;
  }
  return std::any_of(bursts_.begin(), bursts_.end(), [](const auto& entry) {
    return entry.second.omitted > 0;
  });
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
