// SPDX-License-Identifier: Apache-2.0
//
// Decides whether a contender may take a compare-and-set lock.
//
// Pure functions: no I/O, no clock, no state.

#ifndef TRIVET_SRC_LOCK_CAS_CAS_TAKEOVER_H_
#define TRIVET_SRC_LOCK_CAS_CAS_TAKEOVER_H_

#include <cstdint>

#include "absl/time/time.h"
#include "src/lock/cas/cas_observation.h"
#include "src/lock/cas/cas_register.h"
#include "src/lock/cas/cas_watch.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct Takeover {
  enum class Action {
    kCreate,    // Write `lease`, which is free or a stand-in, and decide again.
    kGrant,     // The lock is free, or `lease` has ended.
    kRenew,     // `lease` is the contender's own.
    kReadNote,  // Refuse, unless the note proves that `lease` has ended.
    kRefuse,
  };

  Action action;
  CasRegister lease;  // With the ttl that contenders must wait for.
  CasWatch watch;     // For the next decision. kCreate leaves it unchanged.
};

// `key` asks for a lease of `ttl`. Its read, number `read`, has returned `seen`
// at `now`. `watch` is what this process knew of the register before.
TRIVET_EXPORT Takeover DecideTakeover(const LeaseKey& key, absl::Duration ttl,
                                      CasObservation seen, uint64_t read,
                                      MonotonicTime now, CasWatch watch);

// Whether `lease` has ended, if another process with this clock saw it at
// `noted`.
TRIVET_EXPORT bool NoteProvesEnd(const CasRegister& lease, MonotonicTime noted,
                                 MonotonicTime now);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_CAS_CAS_TAKEOVER_H_
