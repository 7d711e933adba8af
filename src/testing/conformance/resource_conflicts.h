// SPDX-License-Identifier: Apache-2.0
//
// ResourceSuite's promises about two branches that need the same row, or the
// same units.

#ifndef TRIVET_SRC_TESTING_CONFORMANCE_RESOURCE_CONFLICTS_H_
#define TRIVET_SRC_TESTING_CONFORMANCE_RESOURCE_CONFLICTS_H_

#include "trivet/config.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/resource_suite.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

testing::Finding RowsAreLockedUntilTheCommit(testing::ResourceSubject& subject);
testing::Finding AnAbortUnlocksItsRows(testing::ResourceSubject& subject);
testing::Finding RowLocksOutliveARestart(testing::ResourceSubject& subject);
testing::Finding RowLocksBindAStandby(testing::ResourceSubject& subject);
testing::Finding AReservationCausesNoRefusal(testing::ResourceSubject& subject);
testing::Finding APendingCommitCausesNoRefusal(
    testing::ResourceSubject& subject);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_CONFORMANCE_RESOURCE_CONFLICTS_H_
