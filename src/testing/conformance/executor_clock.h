// SPDX-License-Identifier: Apache-2.0
//
// ExecutorSuite's promises about the rate and the source of the clock.

#ifndef TRIVET_SRC_TESTING_CONFORMANCE_EXECUTOR_CLOCK_H_
#define TRIVET_SRC_TESTING_CONFORMANCE_EXECUTOR_CLOCK_H_

#include "trivet/config.h"
#include "trivet/testing/conformance/executor_suite.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

testing::Finding NowAdvancesAtTheRealRate(testing::ExecutorSubject& subject);
testing::Finding NowAdvancesInsideATask(testing::ExecutorSubject& subject);
testing::Finding NowIgnoresTheTimeOfDay(testing::ExecutorSubject& subject);
testing::Finding ClockNameIsConstant(testing::ExecutorSubject& subject);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_CONFORMANCE_EXECUTOR_CLOCK_H_
