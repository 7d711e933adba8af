// SPDX-License-Identifier: Apache-2.0
// SlowRequests: keeps the retries of a request with slow SQL from monopolizing
// the only writer of a SQLite file.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_RESOURCE_SLOW_REQUESTS_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_RESOURCE_SLOW_REQUESTS_H_

#include <chrono>
#include <iterator>
#include <map>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class SlowRequests {
 public:
  using Clock = std::chrono::steady_clock;

  explicit SlowRequests(absl::Duration limit) : limit_(limit) {}

  // Records a try. After a slow try, the request is rejected for four times as
  // long, so it gets at most a fifth of the writer's time.
  void OnTried(const std::string& key, Clock::time_point began) {
    const Clock::time_point now = Clock::now();
    const absl::Duration took = absl::FromChrono(now - began);
    if (took < limit_) return;
    const MutexLock lock(&mu_);
    for (auto at = slow_.begin(); at != slow_.end();)
      at = at->second.until <= now ? slow_.erase(at) : std::next(at);
    slow_[key] = {took, now + 4 * (now - began)};
  }

  // Returns why the request with this key must be rejected now, or "".
  std::string WhyWait(const std::string& key) const {
    const MutexLock lock(&mu_);
    const auto found = slow_.find(key);
    return found == slow_.end() ? "" : TextOf(key, found->second);
  }

  // Like WhyWait, for the first request that is being rejected.
  std::string Warning() const {
    const MutexLock lock(&mu_);
    for (const auto& [key, slow] : slow_) {
      if (std::string text = TextOf(key, slow); !text.empty()) return text;
    }
    return "";
  }

 private:
  struct Slow {
    absl::Duration took;
    Clock::time_point until;
  };

  static std::string TextOf(const std::string& key, const Slow& slow) {
    if (Clock::now() >= slow.until) return "";
    return absl::StrCat(
        "the SQL of request ", Quoted(key), " took ",
        absl::FormatDuration(absl::Trunc(slow.took, absl::Milliseconds(100))),
        " and held up all others, so its retries give way; make it faster");
  }

  const absl::Duration limit_;
  mutable Mutex mu_;
  // Keyed by the request key.
  std::map<std::string, Slow> slow_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_RESOURCE_SLOW_REQUESTS_H_
