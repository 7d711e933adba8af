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
  // A register that was lately seen held comes back as held if it was deleted,
  // or has gone back to an earlier version.
  const bool was_held = !watch.lease_id.empty() &&
                        now - watch.read_at < watch.ttl + kRemembersHolderFor;
  if (lease.IsFree() && was_held && seen.version < watch.version &&
      AwaitsErasedHolder(key.lock)) {
    lease = StandInLease(kDeletedOwner, std::max(watch.ttl, ttl), watch.token);
    return decide(Action::kCreate);
  }
  // A grant at version 0 would have the token 1, also after a deletion.
  if (seen.version == 0) return decide(Action::kCreate);
  // The ttl of an erased holder is unknown; the caller's is the best guess.
  if (seen.origin != CasObservation::Origin::kClient &&
      AwaitsErasedHolder(key.lock))
    lease.ttl = std::max(lease.ttl, ttl);

  const absl::Duration watched = watch.Observe(read, seen, now);
  if (lease.lease_id == key.lease_id) return decide(Action::kRenew);
  if (lease.IsFree() || watched >= lease.ttl) return decide(Action::kGrant);
  // A store that measures ages needs no note. Elsewhere one read of it is
  // enough, because this process then has its own watch.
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
