// SPDX-License-Identifier: Apache-2.0

#ifndef TRIVET_TESTS_OVERLOAD_COORDINATOR_SERVICE_H_
#define TRIVET_TESTS_OVERLOAD_COORDINATOR_SERVICE_H_

#include <memory>

#include "tests/overload/service.h"

namespace trivet {
namespace overload {

enum class TxnCall { kTryCommit, kCommit, kCommitInLine };

// One Coordinator, and two Participants on the rows of an embed::Storage. Each
// call writes the row `first` at one participant, and `second` at the other,
// and waits until both have applied it.
std::unique_ptr<Service> NewCoordinatorService(const Environment& env,
                                               TxnCall method, Keys first,
                                               Keys second);

}  // namespace overload
}  // namespace trivet

#endif  // TRIVET_TESTS_OVERLOAD_COORDINATOR_SERVICE_H_
