// SPDX-License-Identifier: Apache-2.0
//
// FalseDeaths: notices that a keeper keeps declaring this node dead while it
// holds its lease. That keeper then has its leases in another store. A single
// such death proves nothing, because a store may have lost the lease.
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
  // `grant` identifies the lease that the node holds.
  void Add(MonotonicTime now, uint64_t grant) {
    if (std::exchange(grant_, grant) != grant) first_ = now;
    last_ = now;
  }

  // Whether the lease was renewed between two deaths, and the last is recent.
  bool GoOn(MonotonicTime now, absl::Duration ttl) const {
    constexpr int kRecentTtls = 6;
    return last_ > first_ + ttl && now < last_ + kRecentTtls * ttl;
  }

 private:
  uint64_t grant_ = 0;
  MonotonicTime first_;  // Under that lease.
  MonotonicTime last_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_NODE_FALSE_DEATHS_H_
