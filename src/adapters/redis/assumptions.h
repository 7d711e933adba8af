// SPDX-License-Identifier: Apache-2.0
//
// The constants on which the safety of a restart or a planned failover of Redis
// depends, each with what breaks beyond it.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_ASSUMPTIONS_H_
#define TRIVET_SRC_ADAPTERS_REDIS_ASSUMPTIONS_H_

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// After an empty server's first request, a client that has known an earlier
// server at that address reconnects within this time. The time exceeds the
// longest pause between two attempts to connect. Beyond it, the server counts
// as new, and grants locks whose holders it has forgotten.
inline constexpr absl::Duration kWitnessesArriveWithin = absl::Seconds(3);

// A promotion reaches the other Sentinels within this time. It matters only if
// some Sentinel cannot be asked. Beyond it, the promoted replica is skipped as
// silent, and both masters grant locks.
inline constexpr absl::Duration kPromotionIsKnownAfter = absl::Seconds(3);

// A working replica confirms a write within this time. A slower one is skipped,
// with a warning, and lacks grants if it is then promoted.
inline constexpr absl::Duration kReplicaLagMax = absl::Seconds(1);
static_assert(kReplicaLagMax <= kPromotionIsKnownAfter);

// How often the master is asked for its replicas when nothing is written, and
// how often while one is missing. A replica that connects and is promoted
// between two answers goes unnoticed.
inline constexpr absl::Duration kReplicaProbeInterval = absl::Milliseconds(500);
inline constexpr absl::Duration kMissingReplicaProbeInterval =
    absl::Milliseconds(200);

// After a longer gap between two of those answers, as in a pause of this
// process, the client checks the replicas as a new client does.
inline constexpr absl::Duration kReplicaProbeGapMax = absl::Seconds(2);
static_assert(kReplicaProbeInterval < kReplicaProbeGapMax);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_ASSUMPTIONS_H_
