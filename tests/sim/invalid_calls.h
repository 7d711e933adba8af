// SPDX-License-Identifier: Apache-2.0
//
// InvalidCalls: draws the invalid requests of a history, and checks the
// answers.
//
//   Invalid  An invalid request waits, or does not get kInvalidArgument.

#ifndef TRIVET_TESTS_SIM_INVALID_CALLS_H_
#define TRIVET_TESTS_SIM_INVALID_CALLS_H_

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/txn/outcome.h"
#include "tests/support/invalid_requests.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/coordinator_machine.h"

namespace trivet::sim {

class InvalidCalls {
 public:
  // Pass this as the timeout. It outlasts any fault.
  static constexpr absl::Duration kTimeout = absl::Minutes(1);

  explicit InvalidCalls(testing::Violations* violations)
      : violations_(*violations) {}

  // The coordinator "bank" must have these limits. They are low, so that a
  // request which exceeds them is cheap.
  static CoordinatorOptions Limits() {
    CoordinatorOptions options;
    options.max_branches = 3;
    options.max_work_bytes = 100;
    return options;
  }

  // `key` may be that of a valid request which is running.
  static InvalidRequest Draw(const std::string& key, uint64_t drawn) {
    std::vector<InvalidRequest> all =
        InvalidRequests("bank", Limits(), key, "east", "west");
    return std::move(all[drawn % all.size()]);
  }

  // Returns the callback for a call that begins now. `clock` is that of the
  // coordinator's process.
  std::function<void(const absl::StatusOr<internal::Outcome>&)> Expect(
      const InvalidRequest& request, const Executor* clock) {
    ++sent_;
    return [this, request, clock, began = clock->Now()](
               const absl::StatusOr<internal::Outcome>& outcome) {
      ++answered_;
      const absl::Duration took = clock->Now() - began;
      if (request.IsRejectedBy(outcome.status()) && took <= kAtOnce) return;
      violations_.Add("Invalid",
                      absl::StrCat("expected '", request.error, "', but got '",
                                   outcome.status().ToString(), "' after ",
                                   absl::FormatDuration(took)));
    };
  }

  // Call it at the end of the history.
  void Audit() {
    if (answered_ != sent_) violations_.Add("Invalid", "a call has no answer");
  }

  uint64_t sent() const { return sent_; }

 private:
  // The answer needs only a task of the executor.
  static constexpr absl::Duration kAtOnce = absl::Milliseconds(50);

  testing::Violations& violations_;
  uint64_t sent_ = 0;
  uint64_t answered_ = 0;
};

}  // namespace trivet::sim

#endif  // TRIVET_TESTS_SIM_INVALID_CALLS_H_
