// SPDX-License-Identifier: Apache-2.0
//
// CallHint: carries a value through a virtual method that has no parameter for
// it. A wrapper can thus route a variant of a method through the user's
// override of the plain one. The value is lost if the override forwards the
// call later, so safety must not depend on it. It is no public interface.
//
// Thread safety: each thread has its own hint.

#ifndef TRIVET_HOST_CALL_HINT_H_
#define TRIVET_HOST_CALL_HINT_H_

#include <optional>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

template <typename T>
class CallHint {
 public:
  CallHint(const void* wrapper, T value) { Current() = {wrapper, value}; }
  ~CallHint() { Current().wrapper = nullptr; }
  CallHint(const CallHint&) = delete;
  CallHint& operator=(const CallHint&) = delete;

  // Returns the value only once, because a callback may start another call.
  static std::optional<T> Take(const void* wrapper) {
    if (Current().wrapper != wrapper) return std::nullopt;
    Current().wrapper = nullptr;
    return Current().value;
  }

 private:
  struct Slot {
    const void* wrapper = nullptr;
    T value = {};
  };
  static Slot& Current() {
    thread_local Slot slot;
    return slot;
  }
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_HOST_CALL_HINT_H_
