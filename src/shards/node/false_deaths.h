// SPDX-License-Identifier: Apache-2.0
//
// FalseDeaths: notices that the keeper repeatedly declares this node dead
// although the node holds its lease. The keeper must then be using a different
// lock store. A single false death does not prove that, because a shared lock
// store may have lost the lease.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_SHARDS_NODE_FALSE_DEATHS_H_
#define TRIVET_SRC_SHARDS_NODE_FALSE_DEATHS_H_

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
  // more than `ttl` apart under the same lease, and a recent latest one.
  bool GoOn(MonotonicTime now, absl::Duration ttl) const {
    constexpr int kRecentTtls = 6;
    return last_ > first_ + ttl && now < last_ + kRecentTtls * ttl;
  }

 private:
  uint64_t grant_ = 0;
  MonotonicTime first_;  // The first death under the lease `grant_`.
  MonotonicTime last_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_NODE_FALSE_DEATHS_H_
