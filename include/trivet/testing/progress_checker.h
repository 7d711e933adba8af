// SPDX-License-Identifier: Apache-2.0
//
// ProgressChecker: checks that all work finishes once faults have stopped. Its
// violations have the property name "AC5".
//
//   progress.Expect("no shard is in doubt", [&] { return NobodyInDoubt(); });
//   progress.Await(&sim, absl::Minutes(1));
//
// Thread safety: thread-compatible.

#ifndef TRIVET_TESTING_PROGRESS_CHECKER_H_
#define TRIVET_TESTING_PROGRESS_CHECKER_H_

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/testing/simulation.h"
#include "trivet/testing/violations.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

class TRIVET_EXPORT ProgressChecker {
 public:
  explicit ProgressChecker(Violations* violations) : violations_(violations) {}

  // Adds a condition for Await. `holds` returns whether the condition is met.
  // `what` describes the condition in the text of a violation.
  void Expect(std::string what, std::function<bool()> holds);

  // Runs `sim` until all conditions hold at the same time, polling every 50 ms
  // of virtual time. If `limit` passes first, reports each unmet condition as a
  // violation and returns false.
  bool Await(Simulation* sim, absl::Duration limit);

 private:
  Violations* const violations_;
  std::vector<std::pair<std::string, std::function<bool()>>> expected_;
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_PROGRESS_CHECKER_H_
