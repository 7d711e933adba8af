// SPDX-License-Identifier: Apache-2.0
// AnswerTimeout: how long a connection may be silent while a request is
// pending.
//
// A renewal cannot wait as long as the configured timeout, so it shortens the
// timeout for a while. If the connection then fails, the next connection gets
// the whole timeout again. Otherwise a server that is merely slow would never
// have time to answer.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_IO_ANSWER_TIMEOUT_H_
#define TRIVET_SRC_IO_ANSWER_TIMEOUT_H_

#include <algorithm>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class AnswerTimeout {
 public:
  explicit AnswerTimeout(absl::Duration configured) : configured_(configured) {}

  absl::Duration At(MonotonicTime now) const {
    return now < short_until_ ? short_ : configured_;
  }

  // Reports a request that should be answered within `limit`.
  void Shorten(absl::Duration limit, MonotonicTime now) {
    if (limit >= configured_ || now < whole_until_) return;
    short_ = std::min(limit, At(now));
    short_until_ = now + 2 * limit;
  }

  void OnConnectionLost(MonotonicTime now) {
    if (now >= short_until_) return;
    short_until_ = now;
    whole_until_ = now + 4 * short_;
  }

 private:
  const absl::Duration configured_;
  absl::Duration short_;
  MonotonicTime short_until_ = MonotonicTime::InfinitePast();
  MonotonicTime whole_until_ = MonotonicTime::InfinitePast();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_ANSWER_TIMEOUT_H_
