// SPDX-License-Identifier: Apache-2.0

#include "src/txn/step_hook.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

StepHookFactories& StepHooksOfThisThread() {
  thread_local StepHookFactories factories;
  return factories;
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet
