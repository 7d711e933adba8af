// SPDX-License-Identifier: Apache-2.0
//
// ResourceSuite's promises about PrepareOnce, FindKey and Identify.

#ifndef TRIVET_SRC_TESTING_CONFORMANCE_RESOURCE_KEYS_H_
#define TRIVET_SRC_TESTING_CONFORMANCE_RESOURCE_KEYS_H_

#include "trivet/config.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/resource_suite.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

testing::Finding ARepeatedKeyGetsItsResult(testing::ResourceSubject& subject);
testing::Finding APreparedKeyMustWait(testing::ResourceSubject& subject);
testing::Finding AKeyIsForOneWork(testing::ResourceSubject& subject);
testing::Finding AKeyOutlivesARestart(testing::ResourceSubject& subject);
testing::Finding AKeyOutlivesAPowerCut(testing::ResourceSubject& subject);
testing::Finding FindKeyShowsOnlyCommits(testing::ResourceSubject& subject);
testing::Finding AFenceCoversKeys(testing::ResourceSubject& subject);
testing::Finding AnIdentityStays(testing::ResourceSubject& subject);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_CONFORMANCE_RESOURCE_KEYS_H_
