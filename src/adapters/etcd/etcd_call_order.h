// SPDX-License-Identifier: Apache-2.0
//
// EtcdCallOrder: holds back a Release while an Acquire of the same lease is in
// flight. An Acquire takes several requests, so the Release would overtake it,
// and its queue entry would block the lock for a ttl.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_ETCD_ETCD_CALL_ORDER_H_
#define TRIVET_SRC_ADAPTERS_ETCD_ETCD_CALL_ORDER_H_

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class EtcdCallOrder {
 public:
  using Release = absl::AnyInvocable<void() &&>;

  void BeginAcquire(const std::string& entry) {
    const MutexLock lock(&mu_);
    ++entries_[entry].acquires;
  }

  void EndAcquire(const std::string& entry) {
    std::vector<Release> releases;
    {
      const MutexLock lock(&mu_);
      const auto at = entries_.find(entry);
      if (--at->second.acquires > 0) return;
      releases.swap(at->second.releases);
      entries_.erase(at);
    }
    for (Release& release : releases) {
      std::move(release)();
      const MutexLock lock(&mu_);
      --held_back_;
    }
  }

  // Calls `release` now, or when the entry's Acquires have ended.
  void AfterAcquires(const std::string& entry, Release release) {
    {
      const MutexLock lock(&mu_);
      if (const auto at = entries_.find(entry); at != entries_.end()) {
        ++held_back_;
        return at->second.releases.push_back(std::move(release));
      }
    }
    std::move(release)();
  }

  // Waits up to `timeout` until no Release is held back.
  void Drain(absl::Duration timeout) {
    const MutexLock lock(&mu_);
    mu_.AwaitWithTimeout(
        [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return held_back_ == 0; },
        timeout);
  }

 private:
  struct Entry {
    int acquires = 0;
    std::vector<Release> releases;
  };

  Mutex mu_;
  std::map<std::string, Entry> entries_ ABSL_GUARDED_BY(mu_);
  int held_back_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ETCD_ETCD_CALL_ORDER_H_
