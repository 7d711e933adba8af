// SPDX-License-Identifier: Apache-2.0
//
// FalseDeaths: notices that the nodes of a cluster use different lock stores by
// mistake.
//
// In a false death, the keeper declares this node dead although the node holds
// its lease. Repeated false deaths show that the keeper uses a different lock
// store. A single one does not, because the right store may have lost the
// lease.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_FALSE_DEATHS_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_FALSE_DEATHS_H_

#include <cstdint>
#include <utility>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class FalseDeaths {
 public:
  // Records a false death. `grant` identifies the lease that the node holds.
  void Add(MonotonicTime now, uint64_t grant) {
    if (std::exchange(grant_, grant) != grant) first_ = now;
    last_ = now;
  }

  // Whether the node keeps being declared dead. That requires two false deaths
  // more than `ttl` apart under the same lease. The latest false death must
  // also be recent.
  bool GoOn(MonotonicTime now, absl::Duration ttl) const {
    constexpr int kRecentTtls = 6;
    return last_ > first_ + ttl && now < last_ + kRecentTtls * ttl;
  }

 private:
  uint64_t grant_ = 0;
  // The times of the first and the latest false death under the lease `grant_`.
  MonotonicTime first_;
  MonotonicTime last_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_FALSE_DEATHS_H_
