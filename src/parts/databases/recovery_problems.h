// SPDX-License-Identifier: Apache-2.0
//
// Turns the status that Databases reports after it has tried to finish
// interrupted transactions into a list of Problems. ProblemLog writes those
// Problems to the event log.

#ifndef TRIVET_SRC_PARTS_DATABASES_RECOVERY_PROBLEMS_H_
#define TRIVET_SRC_PARTS_DATABASES_RECOVERY_PROBLEMS_H_

#include <vector>

#include "src/internal/problem_log.h"
#include "src/parts/databases/survey.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

std::vector<Problem> ProblemsOf(const DatabasesStatus& status,
                                const std::vector<Database*>& databases,
                                const Outages& outages);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_RECOVERY_PROBLEMS_H_
