// SPDX-License-Identifier: Apache-2.0
//
// ResourceSuite's promises about the refusals that PrepareOnce stores.

#ifndef TRIVET_SRC_TESTING_CONFORMANCE_RESOURCE_REFUSALS_H_
#define TRIVET_SRC_TESTING_CONFORMANCE_RESOURCE_REFUSALS_H_

#include "trivet/config.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/resource_suite.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

testing::Finding ARefusalIsStored(testing::ResourceSubject& subject);
testing::Finding ARefusalIsStoredOnlyOnRequest(
    testing::ResourceSubject& subject);
testing::Finding ARefusalOutlivesARestart(testing::ResourceSubject& subject);
testing::Finding ARefusalOutlivesAPowerCut(testing::ResourceSubject& subject);
testing::Finding ARefusalBindsAStandby(testing::ResourceSubject& subject);
testing::Finding AFenceCoversRefusals(testing::ResourceSubject& subject);
testing::Finding FindKeyShowsNoRefusal(testing::ResourceSubject& subject);
testing::Finding AFailedRefusalIsReported(testing::ResourceSubject& subject);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_CONFORMANCE_RESOURCE_REFUSALS_H_
