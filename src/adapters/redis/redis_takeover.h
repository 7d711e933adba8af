// SPDX-License-Identifier: Apache-2.0
//
// RedisTakeover: what one client knows about the last time that its server may
// have forgotten leases, which begins a GracePeriod.
//
// A *takeover* is the server's start, or its promotion if it has been a replica
// since that start. The client reads this from INFO, and passes it to the
// scripts, because managed services may forbid INFO inside a script. The first
// script that sees a takeover notes its time in the high-water mark, so that
// all clients share one grace period.
//
// An empty server may be new, or may have lost everything. Unless its data or a
// *witness* shows an earlier server, its grace period ends after
// kWitnessesArriveWithin. A witness is a client that has known the earlier
// server.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_TAKEOVER_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_TAKEOVER_H_

#include <array>
#include <string>

#include "src/adapters/redis/redis_info.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class RedisTakeover {
 public:
  explicit RedisTakeover(const RedisOptions& options);

  // Returns whether the client has just become the witness of a takeover. It
  // must then send WitnessScript before any other script.
  bool OnInfo(const RedisInfo& info, MonotonicTime now);

  // Returns the scripts' arguments: the takeover's id, or "" if INFO hides it;
  // the least number of ms that have passed since; and "1" if the server cannot
  // be a new one.
  std::array<std::string, 3> Arguments(MonotonicTime now) const;

 private:
  const bool is_cluster_;
  const bool is_single_;
  // A promotion loses no grant if each grant has waited for the replicas.
  const bool waits_for_replicas_;
  bool is_witness_ = false;
  std::string id_;
  // InfiniteFuture for a promotion, whose time INFO does not show. InfinitePast
  // for a takeover that needs no grace period.
  MonotonicTime at_ = MonotonicTime::InfinitePast();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_TAKEOVER_H_
