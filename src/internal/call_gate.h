// SPDX-License-Identifier: Apache-2.0
//
// CallGate: lets a driver's destructor wait for the driver's outgoing calls.
//
// Wrap every call to user code or to a host interface in a Scope.
// Close() rejects later calls and waits for those running on other threads. It
// cannot wait for a call on its own thread's stack, so check IsOpen() between
// two outgoing calls.
//
//   const CallGate::Scope open(&gate);
//   if (!open) return;
//   transport->Send(first);                        // may destroy the driver,
//   if (gate.IsOpen()) transport->Send(second);    // so check again
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_INTERNAL_CALL_GATE_H_
#define TRIVET_SRC_INTERNAL_CALL_GATE_H_

#include <atomic>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT CallGate {
 public:
  // Covers one outgoing call. A Scope converts to false if the gate was closed
  // when the Scope began. The gate must outlive the Scope.
  class Scope {
   public:
    explicit Scope(CallGate* gate) : gate_(gate->Enter() ? gate : nullptr) {}
    ~Scope() {
      if (gate_ != nullptr) gate_->Leave();
    }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;
    explicit operator bool() const { return gate_ != nullptr; }

   private:
    CallGate* const gate_;
  };

  // Returns a callback that runs `call` in a Scope. `owner` is the object that
  // contains the gate. The callback does nothing once the gate is closed or
  // `owner` has expired.
  template <typename Call>
  auto WhileOpen(std::weak_ptr<const void> owner, Call call) {
    return [this, weak = std::move(owner),
            run = std::move(call)](auto&&... arguments) mutable {
      const auto alive = weak.lock();
      if (alive == nullptr) return;
      if (const Scope open{this})
        run(std::forward<decltype(arguments)>(arguments)...);
    };
  }

  // Begins an outgoing call. Returns false if closed; do not call Leave() then.
  [[nodiscard]] bool Enter();

  // Ends the call that this thread began last.
  void Leave();

  // Closes the gate and waits for calls on other threads. Later calls of
  // Close() wait too.
  void Close();

  bool IsOpen() const { return open_.load(std::memory_order_acquire); }

 private:
  std::atomic<bool> open_{true};
  Mutex mu_;
  std::vector<std::thread::id> callers_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_CALL_GATE_H_
