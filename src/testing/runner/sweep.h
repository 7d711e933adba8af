// SPDX-License-Identifier: Apache-2.0
//
// Sweep: runs a range of seeds and finds the lowest that fails. Histories run
// in child processes, so crashes and hangs are ordinary failures. The result
// does not depend on the number of jobs.
//
// Shrink: removes the faults that a failure does not need.

#ifndef TRIVET_SRC_TESTING_RUNNER_SWEEP_H_
#define TRIVET_SRC_TESTING_RUNNER_SWEEP_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/testing/runner/sim_flags.h"
#include "trivet/config.h"
#include "trivet/testing/history.h"
#include "trivet/testing/sim_main.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct Sweep {
  const testing::Scenario* scenario = nullptr;
  SeedRange seeds;
  testing::FaultFilter faults;
  absl::Duration limit = absl::InfiniteDuration();  // Per history.
  uint64_t jobs = 1;
  bool trace = false;
};

// Sums over histories. Add them in seed order, on which `hash` depends.
struct SweepTotals {
  uint64_t histories = 0;
  uint64_t events = 0;
  std::map<std::string, uint64_t> faults;  // By class.
  std::map<std::string, uint64_t> counters;
  uint64_t hash = 0;

  void Add(const testing::History& history);
  void Add(const SweepTotals& later);
  std::string ToString() const;
};

struct SweepResult {
  SweepTotals totals;            // Complete only if no seed failed.
  std::optional<uint64_t> seed;  // The lowest that failed.

  // The history of `seed`, or the last to finish if none failed. After a crash
  // (violation "died") or a timeout ("hang"), only its faults are known.
  testing::History history;
  bool died = false;
  bool timed_out = false;
  std::string stderr_text;  // From the child that ran `history`.
};

// Fails, typically with kUnavailable or kResourceExhausted, if a child process
// cannot be started.
absl::StatusOr<SweepResult> Run(const Sweep& sweep);

// The first violated property: "AC1" for "AC1: shard-a commits ...". For a
// crash it includes the cause: "died: signal 6".
std::string PropertyOf(const SweepResult& result);

struct ShrinkResult {
  testing::FaultFilter faults;  // Reproduces `result`.
  SweepResult result;
  uint64_t runs = 0;
  // False if shrinking stopped at kShrinkRunsMax or could not start a child.
  bool complete = true;
};
inline constexpr uint64_t kShrinkRunsMax = 2000;

// Turns off whole fault classes one at a time, then removes halves of the
// remaining faults, quarters, and so on. A run counts as the same failure only
// if PropertyOf is equal.
// REQUIRES: `sweep` has one seed, and `result` is its failure.
ShrinkResult Shrink(const Sweep& sweep, SweepResult result);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_RUNNER_SWEEP_H_
