// SPDX-License-Identifier: Apache-2.0

#include "tests/age/aging.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/age/heap.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"

namespace trivet::age {
namespace {

// A cost that grows in proportion to the time has the ratio 1.4.
constexpr double kRatioMax = 1.15;

// The costs of one quarter of the run, for each request.
struct Costs {
  // Logs grow and are trimmed again, so only the lowest size shows what stays.
  double lowest_bytes = 0;
  double events = 0;
  double allocations = 0;
};

struct Answers {
  int successes = 0;
  absl::Status first_error;
};

Costs RunQuarter(testing::Simulation* sim, const Load& load, int quarter,
                 const std::shared_ptr<Answers>& answers) {
  const int requests = load.requests / 4;
  const uint64_t events = sim->events();
  const int64_t allocations = HeapNow().allocations;
  int64_t lowest_bytes = std::numeric_limits<int64_t>::max();
  for (int i = 0; i < requests; ++i) {
    load.start(quarter * requests + i, [answers](const absl::Status& status) {
      answers->successes += status.ok() ? 1 : 0;
      answers->first_error.Update(status);
    });
    sim->RunFor(10 * load.retention / load.requests);
    lowest_bytes = std::min(lowest_bytes, HeapNow().bytes);
  }
  return {static_cast<double>(lowest_bytes) / requests,
          static_cast<double>(sim->events() - events) / requests,
          static_cast<double>(HeapNow().allocations - allocations) / requests};
}

}  // namespace

void ExpectLevelCosts(testing::Simulation* sim, const Load& load) {
  // The simulator's trace would otherwise grow until it has this many lines.
  for (int line = 0; line < 1 << 18; ++line) sim->Note("");
  const auto answers = std::make_shared<Answers>();
  RunQuarter(sim, load, 0, answers);
  RunQuarter(sim, load, 1, answers);
  const Costs third = RunQuarter(sim, load, 2, answers);
  const Costs last = RunQuarter(sim, load, 3, answers);
  sim->RunFor(absl::Minutes(1));

  const double kept_bytes = last.lowest_bytes - third.lowest_bytes;
  absl::PrintF(
      "each request: %.1f bytes kept, %.1f and then %.1f events, %.0f and then "
      "%.0f allocations\n",
      kept_bytes, third.events, last.events, third.allocations,
      last.allocations);
  EXPECT_EQ(answers->successes, load.requests) << answers->first_error;
  EXPECT_LE(kept_bytes, load.kept_bytes_max);
  EXPECT_LE(last.events, kRatioMax * third.events);
  EXPECT_LE(last.allocations, kRatioMax * third.allocations);
}

testing::SimHost& AddHost(testing::Simulation* sim, std::string name) {
  return sim->AddHost(std::move(name), [](testing::SimHost& /*host*/) {
    return std::make_shared<int>();
  });
}

}  // namespace trivet::age
