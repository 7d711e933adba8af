// SPDX-License-Identifier: Apache-2.0

#include "src/txn/requests/request_line.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/time/time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void RequestLine::StepAside(Rank rank) {
  waiting_.erase(rank);
  placed_.erase(rank);
}

// A repeat (a request that has failed a try) goes first, because it has already
// waited for its turn once. But repeats get only one of the two places.
std::optional<uint64_t> RequestLine::Next() const {
  constexpr size_t kPlaces = 2;
  constexpr Rank kFirstRepeat = {1, 0};
  if (placed_.size() >= kPlaces || waiting_.empty()) return std::nullopt;
  const bool repeat_has_place =
      placed_.lower_bound(kFirstRepeat) != placed_.end();
  const auto repeat = waiting_.lower_bound(kFirstRepeat);
  if (repeat != waiting_.end() && !repeat_has_place) return repeat->second;
  if (repeat == waiting_.begin()) return std::nullopt;
  return waiting_.begin()->second;
}

absl::Duration RequestLine::Patience() const {
  // A normal try takes up to twice the usual time if it has to wait for the
  // row, so the limit is three times. The minimum keeps one slow disk sync from
  // letting many tries start at once.
  constexpr int kUsualTries = 3;
  constexpr absl::Duration kPatienceMin = absl::Milliseconds(250);
  return std::max(kPatienceMin, kUsualTries * usual_try_);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
