// SPDX-License-Identifier: Apache-2.0
//
// GrantChecker: a LockBackend wrapper that checks each grant and refusal
// against the backend's contract. It runs on the same host as the backend.
//
//   MemoryLockBackend leases(server.executor());
//   GrantChecker checked(server.executor(), &leases, &violations);
//   SimLockBackend backend(&host, "locks", &checked);    // in each process
//
//   Exclusive   No lease begins while another is live on the backend's clock.
//   Fenced      Each new lease has a larger token than every earlier one, as
//               far as the backend's Traits() promise it.
//   Idempotent  A lease that is granted again, or renewed, keeps its token.
//   Owned       Only the latest holder can renew, and only until its lease is
//               released or expires.
//   NotBefore   The renewal of a live lease is not refused.
//   Available   A free lock is not refused unless another client is waiting.
//
// All calls to the backend must go through the same checker.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_TESTING_GRANT_CHECKER_H_
#define TRIVET_TESTING_GRANT_CHECKER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/testing/violations.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

class TRIVET_EXPORT GrantChecker : public LockBackend {
 public:
  // Does not own its arguments. `executor` must use the backend's clock.
  GrantChecker(Executor* executor, LockBackend* backend,
               Violations* violations);
  ~GrantChecker() override;

  // EndEarly ends the current lease before it expires, as if the store had lost
  // it. With `again`, it then reacquires the lock for the same lease_id, as a
  // delayed request would. Returns false if the lock has no holder.
  //
  // The holder is not notified, so it still relies on a lease that no longer
  // excludes other clients. EndedEarly returns whether this happened to the
  // lease with `token`.
  bool EndEarly(std::string_view lock, bool again = false);
  bool EndedEarly(std::string_view lock, FencingToken token) const;

  // Calls EndEarly on every lock that `owner` holds, as if the store had lost
  // its session. Returns false if there is no such lock.
  bool EndSession(std::string_view owner);

  // Extends a live lease to `ttl` from now, as a restarted store may do.
  // Returns false if the lock has no live lease.
  // REQUIRES: the backend completes Renew inside the call.
  bool RestoreTtl(std::string_view lock, absl::Duration ttl);

  LockBackendTraits Traits() const override;
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override;
  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<std::optional<LeaseGrant>> done) override;
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override;
  void AwaitRelease(const LeaseKey& key,
                    absl::AnyInvocable<void() &&> done) override;
  void Inspect(const LeaseKey& key, MonotonicTime deadline,
               Done<std::optional<LeaseHolder>> done) override;

 private:
  struct Lock {
    std::optional<LeaseKey> holder;  // The latest holder, until it releases.
    // The lease expires between `until` and `until_latest`. The two differ
    // because a repeated Acquire may or may not extend the lease.
    MonotonicTime until;
    MonotonicTime until_latest;
    FencingToken token;                    // Of the latest lease.
    std::map<uint64_t, uint64_t> highest;  // Token value by generation.
    std::vector<FencingToken> ended_early;
    // For each refused lease_id, the time at which its queue entry expires.
    std::map<std::string, MonotonicTime> waiters;
  };
  void OnAcquired(const LeaseKey& key, absl::Duration ttl,
                  const std::optional<LeaseGrant>& grant);
  void OnRefused(const LeaseKey& key, absl::Duration ttl, Lock* lock);
  bool Rises(FencingToken token, const Lock& lock) const;
  void OnRenewed(const LeaseKey& key, const std::optional<LeaseGrant>& grant);
  void Report(std::string_view property, const LeaseKey& key,
              std::string_view what);

  // Callbacks may outlive the checker. The destructor sets *self_ to null so
  // that they skip their checks.
  const std::shared_ptr<GrantChecker*> self_;
  Executor* const executor_;
  LockBackend* const backend_;
  Violations* const violations_;
  std::map<std::string, Lock, std::less<>> locks_;
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_GRANT_CHECKER_H_
