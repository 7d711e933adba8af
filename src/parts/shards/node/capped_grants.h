// SPDX-License-Identifier: Apache-2.0
//
// CappedGrants: reports no grant as longer than the ttl that was requested.
//
// A store may grant more, as ZooKeeper does. But a stateless node that finds
// the table lost pauses for only one ttl, and then assumes that every node that
// has been cut off has stopped serving.
//
// Thread safety: the same as the target's.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_CAPPED_GRANTS_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_CAPPED_GRANTS_H_

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class CappedGrants final : public LockBackendWrapper {
 public:
  using Grant = std::optional<LeaseGrant>;
  using LockBackendWrapper::LockBackendWrapper;

  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<Grant> done) override {
    LockBackendWrapper::Acquire(key, ttl, deadline, Cap(ttl, std::move(done)));
  }

  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<Grant> done) override {
    LockBackendWrapper::Renew(key, ttl, deadline, Cap(ttl, std::move(done)));
  }

 private:
  static Done<Grant> Cap(absl::Duration ttl, Done<Grant> done) {
    return
        [ttl, reply = std::move(done)](absl::StatusOr<Grant> result) mutable {
          if (result.ok()) {
            if (Grant& grant = *result)
              grant->granted_ttl = std::min(grant->granted_ttl, ttl);
          }
          std::move(reply)(std::move(result));
        };
  }
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_CAPPED_GRANTS_H_
