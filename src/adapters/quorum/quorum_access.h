// SPDX-License-Identifier: Apache-2.0
//
// QuorumAccess: gives a QuorumLockBackend a source of fencing tokens.

#ifndef TRIVET_SRC_ADAPTERS_QUORUM_QUORUM_ACCESS_H_
#define TRIVET_SRC_ADAPTERS_QUORUM_QUORUM_ACCESS_H_

#include <cstddef>
#include <functional>
#include <map>
#include <string>

#include "trivet/adapters/quorum/quorum_lock_backend.h"
#include "trivet/config.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The members that have granted a lease, each with the token of its grant.
using Witnesses = std::map<size_t, FencingToken>;

struct TokenSource {
  std::function<void(const std::string& lock, const Witnesses& majority,
                     LockBackend::Done<FencingToken> done)>
      draw;
  double clock_rate_bound = 1;  // As in the client's LeaseOptions.
};

struct TRIVET_EXPORT QuorumAccess {
  // REQUIRES: `quorum` has not been used.
  static void SetTokenSource(QuorumLockBackend& quorum, TokenSource source);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_QUORUM_QUORUM_ACCESS_H_
