// SPDX-License-Identifier: Apache-2.0

#include "src/internal/call_gate.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <iterator>
#include <thread>

#include "src/internal/invariant.h"
#include "src/internal/plain_mutex.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

bool CallGate::Enter() {
  const PlainLock lock(&mu_);
  if (!IsOpen()) return false;
  callers_.push_back(std::this_thread::get_id());
  return true;
}

void CallGate::Leave() {
  const PlainLock lock(&mu_);
  const auto last =
      std::find(callers_.rbegin(), callers_.rend(), std::this_thread::get_id());
  TRIVET_INVARIANT(last != callers_.rend(),
                   "REQUIRES: this thread called Enter");
  callers_.erase(std::next(last).base());
  if (!IsOpen()) left_.notify_all();
}

void CallGate::Close() {
  const PlainLock lock(&mu_);
  open_.store(false, std::memory_order_release);
  while (CallsOnOtherThreads() > 0) lock.Wait(&left_);
}

size_t CallGate::CallsOnOtherThreads() const {
  const std::thread::id self = std::this_thread::get_id();
  return static_cast<size_t>(
      std::count_if(callers_.begin(), callers_.end(),
                    [self](std::thread::id caller) { return caller != self; }));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
