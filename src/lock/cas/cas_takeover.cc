// SPDX-License-Identifier: Apache-2.0

#include "src/lock/cas/cas_takeover.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/time/time.h"
#include "src/lock/assumptions.h"
#include "src/lock/cas/cas_observation.h"
#include "src/lock/cas/cas_register.h"
#include "src/lock/cas/cas_watch.h"
#include "src/lock/jobs/job_names.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

Takeover DecideTakeover(const LeaseKey& key, absl::Duration ttl,
                        CasObservation seen, uint64_t read, MonotonicTime now,
                        CasWatch watch) {
  using Action = Takeover::Action;
  CasRegister& lease = seen.lease;
  const auto decide = [&](Action action) {
    return Takeover{action, std::move(lease), std::move(watch)};
  };
  // If a register that was recently seen held is now deleted, or has gone back
  // to an earlier version, its holder may still be working. So a stand-in lease
  // blocks the lock for a ttl.
  const bool was_held = !watch.lease_id.empty() &&
                        now - watch.read_at < watch.ttl + kRemembersHolderFor;
  if (lease.IsFree() && was_held && seen.version < watch.version &&
      AwaitsErasedHolder(key.lock)) {
    lease = StandInLease(kDeletedOwner, std::max(watch.ttl, ttl), watch.token);
    return decide(Action::kCreate);
  }
  // The register is created before the grant. Otherwise the token would be 1
  // again after each deletion of the register.
  if (seen.version == 0) return decide(Action::kCreate);
  // The ttl of an erased holder is unknown; the caller's is the best guess.
  if (seen.origin != CasObservation::Origin::kClient &&
      AwaitsErasedHolder(key.lock))
    lease.ttl = std::max(lease.ttl, ttl);

  const absl::Duration watched = watch.Observe(read, seen, now);
  if (lease.lease_id == key.lease_id) return decide(Action::kRenew);
  if (lease.IsFree() || watched >= lease.ttl) return decide(Action::kGrant);
  // The note is not needed if the store measures ages. Otherwise it is read
  // only once, because from then on this process has its own watch.
  if (seen.age.has_value() || watch.has_read_note)
    return decide(Action::kRefuse);
  watch.has_read_note = true;
  return decide(Action::kReadNote);
}

bool NoteProvesEnd(const CasRegister& lease, MonotonicTime noted,
                   MonotonicTime now) {
  return now - noted >= lease.ttl + kSameClockError;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
