// SPDX-License-Identifier: Apache-2.0
//
// LockAudit: checks the journal of members that compete for a lock, a semaphore
// with two permits, and a job. A member reports "enters" after it has got a
// lease, and "leaves" before it releases the lease, so an overlap in the
// journal is an overlap of two leases.

#ifndef TRIVET_TESTS_FLEET_LOCK_AUDIT_H_
#define TRIVET_TESTS_FLEET_LOCK_AUDIT_H_

#include <array>
#include <map>
#include <set>
#include <string>

#include "tests/fleet/fleet.h"

namespace trivet::fleet {

// Returns whether a fence that has admitted `earlier` takes `later` for the
// token of a newer lease. Both are the text of a FencingToken.
bool IsNewerToken(const std::string& earlier, const std::string& later);

class LockAudit {
 public:
  explicit LockAudit(const Journal& journal);

  const std::set<std::string>& violations() const { return violations_; }

  // The absence of violations means something only once the releases have met
  // often enough, in every way. Returns the ways in which they have not.
  std::set<std::string> UnmetGoals() const;

 private:
  void Enter(const Entry& entry);
  void CheckSemaphore();

  std::set<std::string> violations_;
  // The present holders. A place is "lock", "job", "writer", "slotN" or
  // "seatN".
  std::map<std::string, std::multiset<Release>> holders_;
  std::map<std::string, Entry> last_entry_;  // For each place.
  std::set<std::string> periods_run_;

  // For each release, counts the verbs and the kinds of place in its entries.
  std::array<std::map<std::string, int>, 2> counts_;
};

}  // namespace trivet::fleet

#endif  // TRIVET_TESTS_FLEET_LOCK_AUDIT_H_
