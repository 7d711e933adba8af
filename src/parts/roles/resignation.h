// SPDX-License-Identifier: Apache-2.0
//
// Decides whether a leader, the elected candidate, resigns. The decision
// depends only on the faults that the leader has observed, and on the time.

#ifndef TRIVET_SRC_PARTS_ROLES_RESIGNATION_H_
#define TRIVET_SRC_PARTS_ROLES_RESIGNATION_H_

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/parts/roles/patience.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Each status is OK unless the leader has that fault.
struct LeaderFaults {
  // These two faults end the term at once. `log` means that the log's files are
  // gone, or that another process has taken over the log. `certificate` means
  // that the TLS certificate has expired, and a connection has failed.
  absl::Status log;
  absl::Status certificate;

  // This fault ends the term `lease_ttl` after the resource's last answer.
  absl::Status resource;
  MonotonicTime resource_answered;

  // A standby may have the following faults too, so they end the term only
  // after they have lasted for a while; see Patience.
  absl::Status apart;     // The coordinator is in another process; see Sibling.
  absl::Status obstacle;  // RoleStatus::obstacle.
  absl::Status links;     // The leader reaches none of the peers that it needs.
};

// What a candidate remembers between decisions, also from one term to the next.
struct Tenure {
  explicit Tenure(absl::Duration ttl) : lease_ttl(ttl), with_obstacle(ttl) {}

  void BeginTerm(MonotonicTime now) {
    with_obstacle.BeginTerm(now);
    while_apart.BeginTerm(now);
  }

  absl::Duration lease_ttl;
  Patience with_obstacle;
  Patience while_apart{absl::Milliseconds(500)};
};

struct Resignation {
  absl::Status reason;  // OK if the leader stays.
  Tenure tenure;        // For the next decision.
};

inline Resignation DecideResignation(Tenure tenure, const LeaderFaults& faults,
                                     MonotonicTime now) {
  if (!faults.resource.ok() &&
      now - faults.resource_answered >= tenure.lease_ttl)
    return {faults.resource, tenure};
  if (!faults.log.ok()) return {faults.log, tenure};
  if (!faults.certificate.ok()) return {faults.certificate, tenure};
  if (tenure.while_apart.RunsOut(!faults.apart.ok(), now))
    return {faults.apart, tenure};
  const absl::Status& obstacle =
      faults.obstacle.ok() ? faults.links : faults.obstacle;
  if (tenure.with_obstacle.RunsOut(!obstacle.ok(), now))
    return {obstacle, tenure};
  return {absl::OkStatus(), tenure};
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_ROLES_RESIGNATION_H_
