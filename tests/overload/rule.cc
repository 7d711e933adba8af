// SPDX-License-Identifier: Apache-2.0

#include "tests/overload/rule.h"

#include <string>
#include <vector>

#include "absl/time/time.h"

namespace trivet {
namespace overload {
namespace {

// No host or link fails in the table, so a warning is true only if it reports
// overload, and if calls have failed.
bool IsFalseAlarm(const std::string& event, Promise promise,
                  const Result& result) {
  if (result.failures == 0) return true;
  if (event == "txn.requests_failing" || event == "txn.overloaded")
    return false;
  // This event's message names a hot row as a possible cause.
  return promise != Promise::kNoGoodput || event != "txn.peer_silent";
}

bool KeepsGoodput(Promise promise, const Result& result, double best) {
  switch (promise) {
    case Promise::kWholeRule:
      return result.worst >= kShareMin * best;
    case Promise::kSecondHalf:
    case Promise::kAfterFirstWave:
      return result.goodput >= kShareMin * best;
    case Promise::kBystanders:
      return result.worst >= kBystanderShareMin * best;
    case Promise::kNoGoodput:
    case Promise::kOnlyLeases:
      break;
  }
  return true;
}

}  // namespace

Promise PromiseAt(absl::Duration round_trip, Promise promise) {
  const bool is_near = round_trip <= absl::Milliseconds(1);
  return is_near && promise == Promise::kSecondHalf ? Promise::kWholeRule
                                                    : promise;
}

std::vector<std::string> Violations(Promise promise, const Result& result,
                                    double best) {
  std::vector<std::string> marks;
  if (result.lost_leases > 0) marks.emplace_back("LOST");
  if (promise == Promise::kOnlyLeases) return marks;
  if (!KeepsGoodput(promise, result, best)) marks.emplace_back("GOODPUT");
  if (result.longest_call > result.wait_max) marks.emplace_back("LATE");
  if (result.recovery > kRecoveryMax) marks.emplace_back("RECOVERY");
  for (const std::string& event : result.warnings) {
    if (IsFalseAlarm(event, promise, result)) marks.push_back("ALARM:" + event);
  }
  return marks;
}

}  // namespace overload
}  // namespace trivet
