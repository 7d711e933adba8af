// SPDX-License-Identifier: Apache-2.0
//
// The promises of LockBackendSuite about its optional methods.

#ifndef TRIVET_SRC_TESTING_CONFORMANCE_LOCK_OPERATOR_PROMISES_H_
#define TRIVET_SRC_TESTING_CONFORMANCE_LOCK_OPERATOR_PROMISES_H_

#include "src/testing/conformance/lock_trial.h"
#include "trivet/config.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

testing::Finding ListsWhatIsHeld(LockTrial& trial);
testing::Finding FindsEachHeldSlot(LockTrial& trial);
testing::Finding TellsTheTime(LockTrial& trial);
testing::Finding ABrokenLeaseEndsAtItsExpiry(LockTrial& trial);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_CONFORMANCE_LOCK_OPERATOR_PROMISES_H_
