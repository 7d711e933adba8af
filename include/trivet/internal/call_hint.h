// SPDX-License-Identifier: Apache-2.0
//
// CallHint: carries a value through a virtual method that has no parameter for
// that value. The caller stores the value in a thread-local variable with a
// Scope, and code inside the virtual method reads it with Take. This class is
// internal to trivet.
//
// For example, LockBackendWrapper::AcquireWithIntent calls the user's override
// of Acquire, which lacks the parameter `intent`. When the override calls the
// base class's Acquire, that method takes `intent` from a CallHint. The hint
// exists only until the override returns. If the override defers its call of
// the base class's Acquire, for example to an executor, `intent` is lost.
// Safety must therefore not depend on a hint.
//
// Thread safety: each thread has its own hint.

#ifndef TRIVET_INTERNAL_CALL_HINT_H_
#define TRIVET_INTERNAL_CALL_HINT_H_

#include <optional>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

template <typename T>
class CallHint {
  struct Slot;

 public:
  // Sets the hint's value on this thread, until the Scope is destroyed.
  class Scope {
   public:
    Scope(const CallHint* hint, T value) : current_(hint->current_) {
      current_() = {hint, value};
    }
    ~Scope() { current_().owner = nullptr; }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    Slot& (*const current_)();
  };

  // Returns the value that a Scope has set, and clears it. The value is cleared
  // because a callback may start another call on this thread, and that call
  // must not get the same value.
  std::optional<T> Take() const {
    Slot& slot = current_();
    if (slot.owner != this) return std::nullopt;
    slot.owner = nullptr;
    return slot.value;
  }

 private:
  struct Slot {
    const CallHint* owner = nullptr;
    T value = {};
  };
  static Slot& Current() {
    thread_local Slot slot;
    return slot;
  }

  // Each shared library may have its own copy of Current, with its own
  // thread-local Slot. All calls on this object go through this pointer, so
  // that Take reads the Slot that Scope has written.
  Slot& (*current_)() = Current;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INTERNAL_CALL_HINT_H_
