// SPDX-License-Identifier: Apache-2.0
//
// LogLag: how many records the oldest live record may fall behind the end of
// the log before compaction (see live_records.h).
//
// It is not a public option. The simulator lowers it so that short histories
// exercise compaction.

#ifndef TRIVET_SRC_TXN_LOG_LAG_H_
#define TRIVET_SRC_TXN_LOG_LAG_H_

#include <cstdint>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct LogLag {
  // The lag may always reach this multiple of the number of live records.
  static constexpr uint64_t kFactor = 4;

  uint64_t min = 1024;
  // Replaces `min` if the machine's current step already forces a write,
  // because the compaction then needs no sync of its own.
  uint64_t min_riding = 64;

  // Returns the lag for machines that the calling thread constructs.
  TRIVET_EXPORT static LogLag Current();
};

// For tests: overrides LogLag::Current() on this thread while in scope.
// Overrides may nest.
class TRIVET_EXPORT ShortLogLag {
 public:
  explicit ShortLogLag(LogLag lag);
  ~ShortLogLag();
  ShortLogLag(const ShortLogLag&) = delete;
  ShortLogLag& operator=(const ShortLogLag&) = delete;

 private:
  const LogLag before_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_LOG_LAG_H_
