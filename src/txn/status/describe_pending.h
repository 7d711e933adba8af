// SPDX-License-Identifier: Apache-2.0
//
// Turns a machine's unfinished branches into a RoleStatus.

#ifndef TRIVET_SRC_TXN_STATUS_DESCRIBE_PENDING_H_
#define TRIVET_SRC_TXN_STATUS_DESCRIBE_PENDING_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/txn/shared_peers.h"
#include "src/txn/status/role_problems.h"
#include "src/txn/status/symptoms.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/txn/txn_effects.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Fills in `report`, except for its `health`, for the role at address `self`.
void DescribePending(const std::vector<PendingBranch>& pending,
                     MonotonicTime now, const SharedPeers& peers,
                     const Transport& transport, const std::string& self,
                     const Symptoms& symptoms, RoleReport* report);

// Whether the transport has a connection to any candidate of `role`.
TRIVET_EXPORT bool IsConnected(const TransportStatus& network,
                               const std::string& role);

// Whether the transport has no connection to any candidate of `role`, and an
// attempt to connect has failed.
TRIVET_EXPORT bool IsCutOff(const TransportStatus& network,
                            const std::string& role);

// Fails if the role `self` is connected to no other role, and its link to a
// role in another process has failed.
TRIVET_EXPORT absl::Status CheckReachesAPeer(const TransportStatus& network,
                                             const std::string& self);

TRIVET_EXPORT absl::Status CheckNotExpired(const TransportStatus& network);

// Returns the RoleStatus::obstacle for a role that is connected to its peers,
// but receives no message from them.
absl::Status NotHeard();

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_STATUS_DESCRIBE_PENDING_H_
