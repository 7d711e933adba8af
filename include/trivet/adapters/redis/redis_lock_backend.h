// SPDX-License-Identifier: Apache-2.0
//
// RedisLockBackend: leases in Redis 7.0 or newer: a single server, a master
// under Sentinel, or a cluster.
//
//   RedisOptions options;
//   options.host = "redis.internal";
//   absl::StatusOr<std::unique_ptr<RedisLockBackend>> backend =
//       RedisLockBackend::Open(options);
//   if (!backend.ok()) return backend.status();
//   auto client = LockClient::Create(&executor, backend->get(), "host-7", {});
//
// Each operation is one script and one round trip. All operations share one
// connection per master, which is replaced if it breaks. Waiting for replicas
// adds a round trip to each write; see RedisOptions::min_replicas.
//
// Fencing tokens have the strength FenceStrength::kMonotonic.
// If Redis loses data, they still increase, unless the server's clock has gone
// back too.
//
// After Redis has started, or after a promotion for which the backend has not
// waited for the replicas, Redis may have forgotten a lease. It then grants no
// free lock for the caller's ttl. A LockClient waits as for a held lock.
//
// Leases expire by the server's wall clock. Do not set that clock forward while
// leases are held. A held lock survives the volatile-* eviction policies.
//
// Waiters are notified of a release through pub/sub, on a second connection.
// They also retry when the holder's lease is due to expire. Waiters are at
// first served in no particular order. Once a waiter has waited for 250 ms, it
// can reserve the lock, so that it becomes the next holder. The waiter that has
// waited longest gets the reservation.
//
// Errors:
//   kInvalidArgument     A name or ttl is out of range, or the server is
//   unsafe;
//                        see RedisOptions::strict.
//   kDeadlineExceeded    Acquire is refused after a restart or a promotion.
//   kUnavailable         The server is unreachable, did not reply, is loading
//                        its data or is a replica; too few replicas have the
//                        lease; or TLS failed.
//   kUnauthenticated     The password is missing or wrong.
//   kPermissionDenied    The user lacks a permission.
//   kResourceExhausted   The server is out of memory.
//   kDataLoss            One of trivet's keys holds invalid data.
//   kUnimplemented       The server is older than 7.0, or its kind (single
//                        server, Sentinel or cluster) does not match the
//                        options.
//   kNotFound            No Sentinel knows the master name.
//   kFailedPrecondition  The call was made in a forked child.
//   kInternal            Redis returned an error that trivet does not know.
//
// Thread safety: thread-safe. Callbacks run on the backend's thread or inside
// the call, with no mutex held. They must not block or destroy the backend.

#ifndef TRIVET_ADAPTERS_REDIS_REDIS_LOCK_BACKEND_H_
#define TRIVET_ADAPTERS_REDIS_REDIS_LOCK_BACKEND_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT RedisLockBackend : public LockBackend {
 public:
  // Starts connecting and returns without waiting. The first request reports
  // connection errors. Open itself fails with:
  //   kInvalidArgument    An option is invalid, or names an unusable file.
  //   kUnimplemented      `tls` is set in a build without OpenSSL.
  //   kResourceExhausted  A thread or file descriptor cannot be created.
  static absl::StatusOr<std::unique_ptr<RedisLockBackend>> Open(
      const RedisOptions& options = {});

  // Fails all pending requests with kUnavailable.
  // REQUIRES: not called from one of the backend's callbacks.
  ~RedisLockBackend() override;

  LockBackendTraits Traits() const override;
  uint64_t Progress() const override;
  std::vector<std::string> SafetyWarnings() const override;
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
  void ListHeld(const std::string& prefix, MonotonicTime deadline,
                Done<std::vector<HeldLease>> done) override;
  void BreakLease(const LeaseKey& key, FencingToken token,
                  MonotonicTime deadline, Done<bool> done) override;
  void FindHeld(const std::string& prefix, int count, MonotonicTime deadline,
                Done<std::vector<int>> done) override;
  void ReadClock(const LeaseKey& key, MonotonicTime deadline,
                 Done<absl::Time> done) override;
  void AcquireWithIntent(const LeaseKey& key, absl::Duration ttl,
                         AcquireIntent intent, MonotonicTime deadline,
                         Done<std::optional<LeaseGrant>> done) override;

 private:
  class Impl;
  explicit RedisLockBackend(std::shared_ptr<Impl> impl);
  const std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_REDIS_REDIS_LOCK_BACKEND_H_
