// SPDX-License-Identifier: Apache-2.0
//
// StopListener: calls a function once Locks::RequestStop has been called.
// RequestStop must be async-signal-safe, so it cannot call the function itself.

#ifndef TRIVET_SRC_PARTS_LOCKS_STOP_LISTENER_H_
#define TRIVET_SRC_PARTS_LOCKS_STOP_LISTENER_H_

#include <functional>

#include "trivet/config.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT StopListener {
 public:
  // Calls `on_stop` at most once: on another thread, or inside the constructor
  // if a stop was already requested. `on_stop` must not block, and must not use
  // `locks`. `locks` must outlive this object.
  StopListener(Locks* locks, std::function<void()> on_stop);
  ~StopListener();  // Waits for a running call of `on_stop`.
  StopListener(const StopListener&) = delete;
  StopListener& operator=(const StopListener&) = delete;

 private:
  Locks* const locks_;
  const std::function<void()> on_stop_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_LOCKS_STOP_LISTENER_H_
