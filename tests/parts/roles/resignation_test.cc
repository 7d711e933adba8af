// SPDX-License-Identifier: Apache-2.0

#include "src/parts/roles/resignation.h"

#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
namespace resignation_test {
namespace {

using internal::LeaderFaults;

constexpr int kNever = 100;

// Runs a term whose fault lasts for its first `seconds`. Returns its length.
int LengthOfTerm(internal::Tenure* tenure, absl::Status LeaderFaults::*fault,
                 int seconds) {
  const absl::Status error = absl::UnavailableError("the fault");
  tenure->BeginTerm(MonotonicTime());
  for (int second = 0; second < kNever; ++second) {
    LeaderFaults faults;
    if (second < seconds) faults.*fault = error;
    const auto [reason, next] = internal::DecideResignation(
        *tenure, faults, MonotonicTime() + absl::Seconds(second));
    *tenure = next;
    if (reason.ok()) continue;
    EXPECT_EQ(reason, error);
    return second;
  }
  return kNever;
}

TEST(ResignationTest, FollowsTheTable) {
  const struct {
    const char* name;
    absl::Status LeaderFaults::*fault;
    int lasts;
    std::vector<int> terms;
  } rows[] = {
      {"no fault", &LeaderFaults::log, 0, {kNever}},
      {"log", &LeaderFaults::log, 1, {0, 0, 0}},
      {"certificate", &LeaderFaults::certificate, 1, {0, 0, 0}},
      {"resource", &LeaderFaults::resource, kNever, {10, 10, 10}},
      {"resource, briefly", &LeaderFaults::resource, 10, {kNever}},
      {"apart", &LeaderFaults::apart, kNever, {1, 1, 2, 4}},
      {"obstacle", &LeaderFaults::obstacle, kNever, {10, 20, 40}},
      {"obstacle, briefly", &LeaderFaults::obstacle, 10, {kNever}},
      {"obstacle, then calm", &LeaderFaults::obstacle, 15, {10, kNever, 10}},
      {"links", &LeaderFaults::links, kNever, {10, 20, 40}},
      {"links, briefly", &LeaderFaults::links, 10, {kNever}},
  };
  for (const auto& row : rows) {
    internal::Tenure tenure(absl::Seconds(10));
    for (const int length : row.terms)
      EXPECT_EQ(LengthOfTerm(&tenure, row.fault, row.lasts), length)
          << row.name;
  }
}

}  // namespace
}  // namespace resignation_test
}  // namespace trivet
