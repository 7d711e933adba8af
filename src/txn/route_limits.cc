// SPDX-License-Identifier: Apache-2.0

#include "src/txn/route_limits.h"

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/call_watch.h"
#include "src/internal/status.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

RouteLimits::Limit RouteLimits::Of(const std::string& to, MonotonicTime now) {
  Known& known = known_[to];
  if (now >= known.until)
    known = {Search(to, known.limit.bytes), now + kKeepFor};
  return known.limit;
}

// Finds the limit by binary search. As a shortcut, it calls CheckRoute only
// once if the transport has no limit, and four times if the limit is unchanged.
RouteLimits::Limit RouteLimits::Search(const std::string& to,
                                       size_t previous) const {
  const auto fits = [&](size_t size) { return Check(to, size).ok(); };
  if (fits(kBatchBytesMax)) return {};
  if (!fits(0)) return {previous, /*refuses_all=*/true};
  if (fits(previous) && !fits(previous + 1)) return {previous};
  size_t accepted = 0;
  size_t refused = kBatchBytesMax;
  while (accepted + 1 < refused) {
    const size_t middle = (accepted + refused) / 2;
    (fits(middle) ? accepted : refused) = middle;
  }
  return {accepted};
}

absl::Status RouteLimits::Check(const std::string& to, size_t size) const {
  const CallWatch::Scope timed(watch_, "Transport::CheckRoute");
  return transport_->CheckRoute(from_, to, size);
}

absl::Status RouteLimits::CheckSize(const std::string& to, size_t size) const {
  if (Check(to, size).ok() || !Check(to, 0).ok()) return absl::OkStatus();
  // Check the size again, because the first call may have failed only for lack
  // of a route, which has appeared since.
  return WithContext(absl::StrCat("a message of ", size,
                                  " bytes is too large for the transport"),
                     Check(to, size));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
