// SPDX-License-Identifier: Apache-2.0
//
// Trace: a simulation's event log, rendered to text on demand, and a
// platform-independent hash of it.

#ifndef TRIVET_SRC_TESTING_SIMULATOR_TRACE_H_
#define TRIVET_SRC_TESTING_SIMULATOR_TRACE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Append only: the values are part of the hash.
enum class TraceKind : uint32_t {
  kStart,       // source, x = starts so far
  kNotStarted,  // source
  kCrash,       // source
  kPowerLoss,   // source
  kPause,       // source, x = nanoseconds
  kSend,        // source -> target, x = bytes, y = payload hash
  kDeliver,     // source -> target, x = bytes, y = payload hash
  kNoReceiver,  // source -> target
  kRequest,     // source -> target, x = the call's ordinal on the link
  kReply,       // source -> target, x = the same ordinal
  kAppend,      // source, target = log, x = first index, y = records
  kSynced,      // source, target = log, x = last index
  kFenced,      // source, target = log, x = epoch, y = the newer epoch
  kClaim,       // source, target = log, x = epoch, y = records visited
  kTrim,        // source, target = log, x = first needed
  kCut,         // source -> target
  kHeal,
  kCalm,
  kFault,  // source, x = the ordinal, text = the class
  kNote,   // text
};

class Trace {
 public:
  // `source` and `target` are stored as views and must outlive the trace.
  void Add(int64_t now, TraceKind what, std::string_view source,
           std::string_view target, uint64_t x, uint64_t y,
           std::string text = {});

  // Hashes an event without adding a line.
  void Count(int64_t now, uint64_t number);

  uint64_t hash() const { return hash_; }

  // The latest `lines` lines.
  std::string Tail(size_t lines) const;
  std::string All() const { return Tail(lines_.size()); }

 private:
  static constexpr size_t kLinesMax = size_t{1} << 18;

  struct Line {
    int64_t now;
    TraceKind what;
    std::string_view source;
    std::string_view target;
    uint64_t x;
    uint64_t y;
    std::string text;
  };
  static std::string Render(const Line& line);

  std::deque<Line> lines_;
  uint64_t hash_ = 0;
};

// Formats nanoseconds as "1.250000s".
std::string SimTimeText(int64_t now);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_SIMULATOR_TRACE_H_
