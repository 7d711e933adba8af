// SPDX-License-Identifier: Apache-2.0
//
// BadFrames: remembers who has lately sent frames that could not be decoded.
// Without its warnings, the sender would see only that no answer comes.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_TXN_STATUS_BAD_FRAMES_H_
#define TRIVET_SRC_TXN_STATUS_BAD_FRAMES_H_

#include <map>
#include <string>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "src/internal/mutex.h"
#include "src/txn/codec.h"
#include "src/txn/status/role_problems.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class BadFrames {
 public:
  void Note(std::string_view sender, BadFrame frame, MonotonicTime now);

  // Adds a warning for each recent sender. Only a few senders are remembered at
  // a time, which bounds both the memory and the lines in the log.
  void Warn(MonotonicTime now, RoleReport* report) const;

 private:
  struct Last {
    BadFrame frame;
    MonotonicTime forget_at;
  };

  mutable Mutex mu_;
  // The key is the sender's name in quotes.
  std::map<std::string, Last> senders_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_STATUS_BAD_FRAMES_H_
