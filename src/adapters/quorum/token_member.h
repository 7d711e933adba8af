// SPDX-License-Identifier: Apache-2.0
//
// TokenMember and StoreToken: a caller's part in the fencing tokens of a
// quorum.
//
//   on each member   acquire --> read the counter --.
//                                                   |  a majority
//   on all members   raise it to the highest + 1 <--'
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_QUORUM_TOKEN_MEMBER_H_
#define TRIVET_SRC_ADAPTERS_QUORUM_TOKEN_MEMBER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "src/adapters/quorum/quorum_access.h"
#include "src/adapters/quorum/token_counter.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The token in a TokenMember's grant is not a fencing token. It carries the
// lock node's ticket (T4) as `generation`, and the node's counter as `value`.
class TRIVET_EXPORT TokenMember final : public LockBackendWrapper {
 public:
  using Ask = std::function<void(const CounterRequest&, Done<CounterReply>)>;

  // `leases` must report no grant after this object is destroyed.
  TokenMember(LockBackend* leases, LockNodes list, Ask ask)
      : LockBackendWrapper(leases),
        list_(std::move(list)),
        ask_(std::move(ask)) {}

  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override;
  void Raise(const std::string& lock, uint64_t value,
             Done<CounterReply> done) const;

 private:
  const LockNodes list_;
  const Ask ask_;
};

// The TokenSource::draw of a quorum of `members`.
TRIVET_EXPORT void StoreToken(const std::deque<TokenMember>& members,
                              const std::string& lock,
                              const Witnesses& witnesses,
                              LockBackend::Done<FencingToken> done);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_QUORUM_TOKEN_MEMBER_H_
