// SPDX-License-Identifier: Apache-2.0

#include "src/parts/cluster/store/tickets.h"

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "src/internal/crc32c.h"
#include "src/internal/mutex.h"
#include "src/internal/random.h"
#include "src/parts/cluster/forward/messages.h"
#include "src/parts/embed/core.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

// A restarted node no longer knows which tickets it has revoked. A ticket is
// valid only if its term equals `term_`, so a random initial `term_`
// invalidates all tickets from before the restart.
Tickets::Tickets(Core* core)
    : core_(core), opened_at_(core->Now()), term_(internal::RandomSeed()) {}

Ticket Tickets::Issue() const {
  const internal::MutexLock lock(&mu_);
  return {term_, Now()};
}

absl::Duration Tickets::TimeLeft(const ForwardedTry& attempt) const {
  const Ticket& ticket = attempt.ticket;
  const internal::MutexLock lock(&mu_);
  const uint64_t now = Now();
  const bool is_revoked =
      ticket.term != term_ || ticket.time <= revoked_at_[SlotOf(attempt.key)];
  // The stored record of a commit keeps a duplicate attempt from committing the
  // request again. That record may be deleted after key_retention, so an
  // attempt must not run once its ticket is that old.
  const bool is_too_old =
      absl::Microseconds(now - ticket.time) >= core_->key_retention();
  if (is_revoked || is_too_old) return absl::ZeroDuration();
  if (now >= attempt.deadline) return absl::ZeroDuration();
  return absl::Microseconds(attempt.deadline - now);
}

void Tickets::RevokeFor(const std::string& key) {
  const internal::MutexLock lock(&mu_);
  revoked_at_[SlotOf(key)] = Now();
}

void Tickets::RevokeAll() {
  const internal::MutexLock lock(&mu_);
  ++term_;
}

size_t Tickets::SlotOf(const std::string& key) {
  return internal::Crc32c(key) % kSlots;
}

uint64_t Tickets::Now() const {
  return static_cast<uint64_t>(
      absl::ToInt64Microseconds(core_->Now() - opened_at_));
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet
