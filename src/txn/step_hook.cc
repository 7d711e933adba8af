// SPDX-License-Identifier: Apache-2.0

#include "src/txn/step_hook.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

StepHookFactories& StepHooksOfThisThread() {
  thread_local StepHookFactories factories;
  return factories;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
