// SPDX-License-Identifier: Apache-2.0

#include "src/internal/call_gate.h"

#include <algorithm>
#include <atomic>
#include <iterator>
#include <thread>

#include "absl/base/thread_annotations.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

bool CallGate::Enter() {
  const MutexLock lock(&mu_);
  if (!IsOpen()) return false;
  callers_.push_back(std::this_thread::get_id());
  return true;
}

void CallGate::Leave() {
  const MutexLock lock(&mu_);
  const auto last =
      std::find(callers_.rbegin(), callers_.rend(), std::this_thread::get_id());
  TRIVET_INVARIANT(last != callers_.rend(),
                   "REQUIRES: this thread called Enter");
  callers_.erase(std::next(last).base());
}

void CallGate::Close() {
  const MutexLock lock(&mu_);
  open_.store(false, std::memory_order_release);
  const std::thread::id self = std::this_thread::get_id();
  mu_.Await([this, self]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    return std::all_of(callers_.begin(), callers_.end(),
                       [self](std::thread::id id) { return id == self; });
  });
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
