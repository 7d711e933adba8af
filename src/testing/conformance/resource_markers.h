// SPDX-License-Identifier: Apache-2.0
//
// ResourceSuite's promises about the markers of trivet's own resources.

#ifndef TRIVET_SRC_TESTING_CONFORMANCE_RESOURCE_MARKERS_H_
#define TRIVET_SRC_TESTING_CONFORMANCE_RESOURCE_MARKERS_H_

#include "trivet/config.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/resource_suite.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

testing::Finding AnIdentityAnnouncesMarkers(testing::ResourceSubject& subject);
testing::Finding OnlyACommitLeavesAMarker(testing::ResourceSubject& subject);
testing::Finding AnAuditCountsTheCommits(testing::ResourceSubject& subject);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_CONFORMANCE_RESOURCE_MARKERS_H_
