// SPDX-License-Identifier: Apache-2.0
//
// TieBreak: decides how an Acquire without a majority goes on, so that one of
// the contenders that have split the members wins. That contender is the
// *leader*: the one whose request the first listed member with an answer has
// granted. TieBreak affects only progress. DESIGN.md has the rules, under
// "Ties".
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_QUORUM_TIE_BREAK_H_
#define TRIVET_SRC_ADAPTERS_QUORUM_TIE_BREAK_H_

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TieBreak {
 public:
  enum Answer { kMissing, kGranted, kRefused, kFailed };

  struct Step {
    bool gives_up = false;
    // When to call Next again if no answer arrives.
    MonotonicTime wake_at = MonotonicTime::InfiniteFuture();
    std::vector<size_t> ask_again = {};  // Members.
  };

  TieBreak() = default;
  TieBreak(size_t members, MonotonicTime start, MonotonicTime deadline)
      : answers_(members, kMissing), start_(start), deadline_(deadline) {}

  // Returns true if `answer` replaces a refusal.
  bool Note(size_t member, Answer answer, MonotonicTime now) {
    const bool is_repeat = std::exchange(answers_[member], answer) == kRefused;
    if (is_repeat) --repeating_;
    if (!is_repeat && answer != kFailed) latency_ = now - start_;
    answered_at_ = now;
    return is_repeat;
  }

  // `is_lost` means that even the missing answers cannot make a majority.
  // `is_late` is shared by all Acquires, and marks the members that are not
  // worth waiting for.
  Step Next(MonotonicTime now, bool is_lost, std::vector<bool>* is_late) {
    // Requests that took no time cannot have crossed those of a rival.
    if (!Has(kRefused) || latency_ <= absl::ZeroDuration()) return {is_lost};
    if (Leads()) return Insist(now, is_lost);
    if (!is_lost) {
      if (!Has(kGranted)) return {};
      return GiveUpAt(start_ + std::max(4 * latency_, LongWait()), now);
    }
    // A missing answer may still make this call the leader.
    for (size_t member = 0; member < First(kRefused); ++member) {
      if (answers_[member] != kMissing || (*is_late)[member]) continue;
      Step step = GiveUpAt(start_ + 2 * (latency_ + kPause), now);
      (*is_late)[member] = step.gives_up;
      if (!step.gives_up) return step;
    }
    return {true};
  }

  // How long a caller that has given up delays its next round, so that the
  // leader can take the members that the caller has released.
  absl::Duration HoldOff() const {
    if (!Has(kGranted) || Leads()) return absl::ZeroDuration();
    return std::min(4 * latency_, LongWait());
  }

 private:
  static constexpr absl::Duration kPause = absl::Milliseconds(10);
  static constexpr int kRepeatsMax = 4;

  size_t First(Answer answer) const {
    return static_cast<size_t>(
        std::find(answers_.begin(), answers_.end(), answer) - answers_.begin());
  }
  bool Has(Answer answer) const { return First(answer) < answers_.size(); }
  bool Leads() const { return First(kGranted) < First(kRefused); }
  absl::Duration LongWait() const { return (deadline_ - start_) / 4; }
  static Step GiveUpAt(MonotonicTime when, MonotonicTime now) {
    return {now >= when, when};
  }

  // The leader asks the refusing members again. A repeat counts towards
  // kRepeatsMax only if `is_lost`, because until then a rival may still be
  // waiting for a missing answer.
  Step Insist(MonotonicTime now, bool is_lost) {
    if (repeating_ > 0) return {};
    const MonotonicTime due =
        answered_at_ + kPause * (is_lost ? 1 << repeats_ : 4);
    if (repeats_ == kRepeatsMax || due + 3 * latency_ >= deadline_)
      return {is_lost};
    if (now < due) return {false, due};
    if (is_lost) ++repeats_;
    Step step;
    for (size_t member = 0; member < answers_.size(); ++member) {
      if (answers_[member] == kRefused) step.ask_again.push_back(member);
    }
    repeating_ = step.ask_again.size();
    return step;
  }

  std::vector<Answer> answers_;
  MonotonicTime start_;
  MonotonicTime deadline_;
  MonotonicTime answered_at_;
  absl::Duration latency_;  // Of the slowest first answer.
  size_t repeating_ = 0;
  int repeats_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_QUORUM_TIE_BREAK_H_
