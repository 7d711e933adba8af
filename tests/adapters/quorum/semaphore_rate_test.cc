// SPDX-License-Identifier: Apache-2.0
//
// Prints the table in "A semaphore on a quorum" of src/lock/DESIGN.md: how well
// a busy semaphore on lock nodes uses its permits. Time is virtual, so every
// machine gets the same figures.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <iostream>
#include <map>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/quorum/virtual_lock_nodes.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_client.h"

namespace trivet::semaphore_rate_test {
namespace {

constexpr int kCallers = 20;
constexpr int kLimit = 4;
constexpr absl::Duration kMeanHold = absl::Seconds(1);
constexpr absl::Duration kSpan = absl::Minutes(5);

// Each caller takes a permit, holds it, and asks again at once.
class BusySemaphore {
 public:
  BusySemaphore(size_t nodes, bool has_tokens, absl::Duration round_trip) {
    network_.nodes.resize(nodes);
    network_.round_trip = round_trip;
    for (int i = 0; i < kCallers; ++i) {
      VirtualCaller* const caller =
          &callers_.emplace_back(&network_, absl::StrCat(i), has_tokens);
      network_.executor.PostAt(SomeTimeLater(),
                               [this, caller] { Ask(caller); });
    }
  }

  // Returns the grants as a percentage of those that the permits allow.
  int Run() {
    network_.executor.AdvanceBy(kSpan);
    return static_cast<int>(100 * grants_ / (kLimit * (kSpan / kMeanHold)));
  }

 private:
  MonotonicTime SomeTimeLater() {
    return network_.executor.Now() + kMeanHold * network_.Jitter();
  }

  void Ask(VirtualCaller* caller) {
    caller->client().LockSharedAsync(
        "gpu#shared", 2 * kSpan,
        [this, caller](absl::StatusOr<Lease> permit) {
          if (permit.ok()) Hold(caller, *std::move(permit));
        },
        kLimit);
  }

  void Hold(VirtualCaller* caller, Lease permit) {
    ++grants_;
    permits_.insert_or_assign(caller, std::move(permit));
    network_.executor.PostAt(SomeTimeLater(), [this, caller] {
      permits_.erase(caller);
      Ask(caller);
    });
  }

  VirtualNetwork network_;
  std::deque<VirtualCaller> callers_;
  std::map<VirtualCaller*, Lease> permits_;
  int64_t grants_ = 0;
};

TEST(SemaphoreRateTest, LockNodesReachTheRatesOfTheManual) {
  // The rates are percentages. The last two are those of three lock nodes.
  struct Row {
    int round_trip_ms;
    int one_node;
    int without_tokens;
    int with_tokens;
  };
  constexpr Row kManual[] = {
      {1, 87, 87, 87}, {5, 84, 87, 82}, {20, 77, 77, 69}, {100, 30, 29, 17}};
  // Another standard library may order simultaneous events differently.
  constexpr int kTolerance = 3;

  std::cout << "| round trip | one lock node | three, without tokens "
               "| three, with tokens |\n";
  for (const Row& row : kManual) {
    const absl::Duration round_trip = absl::Milliseconds(row.round_trip_ms);
    const int one_node = BusySemaphore(1, false, round_trip).Run();
    const int without_tokens = BusySemaphore(3, false, round_trip).Run();
    const int with_tokens = BusySemaphore(3, true, round_trip).Run();
    std::cout << "| " << row.round_trip_ms << " ms | " << one_node << " % | "
              << without_tokens << " % | " << with_tokens << " % |\n";
    EXPECT_GE(one_node, row.one_node - kTolerance);
    EXPECT_GE(without_tokens, row.without_tokens - kTolerance);
    EXPECT_GE(with_tokens, row.with_tokens - kTolerance);
  }
}

}  // namespace
}  // namespace trivet::semaphore_rate_test
