// SPDX-License-Identifier: Apache-2.0
//
// StopListener: turns Locks::RequestStop, which only sets a flag, into a call.

#ifndef TRIVET_SRC_FACADES_LOCKS_STOP_LISTENER_H_
#define TRIVET_SRC_FACADES_LOCKS_STOP_LISTENER_H_

#include <functional>

#include "trivet/adapters/backends/locks.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT StopListener {
 public:
  // Calls `on_stop` at most once: on another thread, or here if a stop was
  // already requested. It must not block or use `locks`, which must outlive
  // this.
  StopListener(Locks* locks, std::function<void()> on_stop);
  ~StopListener();  // Waits for a running call.
  StopListener(const StopListener&) = delete;
  StopListener& operator=(const StopListener&) = delete;

 private:
  Locks* const locks_;
  const std::function<void()> on_stop_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_LOCKS_STOP_LISTENER_H_
