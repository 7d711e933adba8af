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
    kCreate,  // Write `lease`, which is free or a stand-in, and decide again.
    kGrant,   // The lock is free, or `lease` has ended.
    kRenew,   // `lease` is the contender's own.
    // Refuse, unless the CasWatchNote proves that `lease` has ended.
    kReadNote,
    kRefuse,
  };

  Action action;
  // The register's lease, with the ttl for which contenders must wait.
  CasRegister lease;
  // The watch for the next decision. kCreate leaves it unchanged.
  CasWatch watch;
};

// Decides the next step for `key`, which asks for a lease of `ttl`. The read
// with the serial number `read` has returned `seen` at `now`. `watch` is what
// this process knew of the register before that read.
TRIVET_EXPORT Takeover DecideTakeover(const LeaseKey& key, absl::Duration ttl,
                                      CasObservation seen, uint64_t read,
                                      MonotonicTime now, CasWatch watch);

// Returns whether `lease` has certainly ended, given that a process with the
// same clock has already seen it at the time `noted`.
TRIVET_EXPORT bool NoteProvesEnd(const CasRegister& lease, MonotonicTime noted,
                                 MonotonicTime now);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_CAS_CAS_TAKEOVER_H_
