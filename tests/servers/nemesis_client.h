// SPDX-License-Identifier: Apache-2.0
//
// A client's side of the nemesis, and what the two say to each other: messages
// of a few words over a socket that keeps their bounds.

#ifndef TRIVET_TESTS_SERVERS_NEMESIS_CLIENT_H_
#define TRIVET_TESTS_SERVERS_NEMESIS_CLIENT_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {

// From a client.
struct NemesisMessage {
  enum Kind : uint8_t {
    kAsks,    // Will ask for the lock. Answered: go on, or end.
    kHas,     // Was granted it.
    kHolds,   // Has just looked whether it holds it, and writes. Answered.
    kWrites,  // Has not looked, and writes. Answered.
    kLost,    // Does not hold it any more.
    kRuns,    // Was granted a period of the job. Its number is in `period`.
  };
  Kind kind;
  uint8_t lock;  // 0 to kNemesisLocks - 1.
  FencingToken token = {};
  MonotonicTime at = {};     // Of kHolds: just before it looked.
  absl::Duration late = {};  // Of kLost: until it was told, or kToldWithin.
  int slot = -1;             // Of a shared holder.
  int64_t period = 0;
};
constexpr int kNemesisLocks = 4;

// The last lock is shared. Writers take it too.
constexpr int kNemesisSharedLock = kNemesisLocks - 1;
constexpr int kNemesisLimit = 2;

// How long a lease that is lost may take to say so, in time in which the client
// runs. Its timer is due by then: there are only a few tasks to be run, in turn
// with what measures this.
constexpr absl::Duration kToldWithin = absl::Seconds(1);

enum class NemesisAnswer : uint8_t { kGoOn, kEnd };

std::string NemesisLock(int lock);

// Takes locks, writes and gives them back, until it is told to end. Returns
// whether it came to that. With a `writer_ttl`, it begins as a writer of the
// shared lock, and its writers wait long and have leases of that length.
bool RunNemesisClient(LockBackend* backend, int socket, uint64_t seed,
                      std::optional<absl::Duration> writer_ttl);

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_NEMESIS_CLIENT_H_
