// SPDX-License-Identifier: Apache-2.0
//
// The rule that every asynchronous entry point keeps under a crowd of clients.
// README.md explains it.

#ifndef TRIVET_TESTS_OVERLOAD_RULE_H_
#define TRIVET_TESTS_OVERLOAD_RULE_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"

namespace trivet {
namespace overload {

// The share of the best goodput of any smaller crowd that a crowd must keep.
inline constexpr double kShareMin = 0.7;
// The share of their goodput that bystanders must keep beside a hot row.
inline constexpr double kBystanderShareMin = 0.8;
inline constexpr absl::Duration kWindow = absl::Seconds(10);
inline constexpr absl::Duration kRecoveryMax = absl::Seconds(10);

// How much of the rule a row must keep. The manual states each exception.
enum class Promise {
  kWholeRule,
  // The goodput counts only in the second half of the crowd's stay, because
  // the coordinator must first see attempts fail before it limits them.
  kSecondHalf,
  // The crowd's first requests need more work than fits into their timeout, so
  // the goodput counts only in the second half, at any distance. Calls may end
  // later by that work, because a simulated handler also stops its host's
  // timers.
  kAfterFirstWave,
  // The goodput is that of six bystanders, who use other rows than the crowd.
  kBystanders,
  // Nothing queues the calls, so the goodput may fall to 0.
  kNoGoodput,
  // The calls may also be late, and the recovery slow.
  kOnlyLeases,
};

// What one crowd has met. A *goodput* is a number of successes a second.
struct Result {
  double goodput = 0;  // In the second half of the crowd's stay.
  double worst = 0;    // In the worst kWindow of the stay.
  absl::Duration stay;
  absl::Duration longest_call;
  absl::Duration wait_max;  // This is how long a call may take.
  absl::Duration recovery;  // It is measured from the crowd's last answer.
  int64_t failures = 0;
  uint64_t lost_leases = 0;
  std::set<std::string> warnings;  // The events' names.
};

// Returns what a row with `promise` must keep at this round trip. Between near
// nodes, a crowd is throttled so soon that kSecondHalf needs no exception.
Promise PromiseAt(absl::Duration round_trip, Promise promise);

// Returns a mark for each part of the rule that `result` breaks. `best` is the
// highest goodput of any smaller crowd.
std::vector<std::string> Violations(Promise promise, const Result& result,
                                    double best);

}  // namespace overload
}  // namespace trivet

#endif  // TRIVET_TESTS_OVERLOAD_RULE_H_
