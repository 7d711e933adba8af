// SPDX-License-Identifier: Apache-2.0
//
// ZooKeeperLockBackend: leases in ZooKeeper 3.5 or newer, granted in request
// order.
//
//   ZooKeeperOptions options;
//   options.servers = {"zk1.internal:2181", "zk2.internal:2181"};
//   absl::StatusOr<std::unique_ptr<ZooKeeperLockBackend>> backend =
//       ZooKeeperLockBackend::Open(options);
//   if (!backend.ok()) return backend.status();
//   auto client = LockClient::Create(&executor, backend->get(), "host-7", {});
//
// Each lock is a node. Its children form a queue, with one entry for the holder
// and one for each waiter.
//
// Fencing tokens have the strength FenceStrength::kMonotonic. A token is the id
// of the transaction that created the holder's queue entry (its czxid). Tokens
// increase for as long as ZooKeeper keeps its data, even if the lock's node is
// deleted.
//
// All leases of a backend share one ZooKeeper session, which starts on demand.
// If the process dies or is partitioned, its locks stay held until the session
// expires. That takes ZooKeeperOptions.session_timeout, regardless of the ttl.
// A ttl may be at most half of that timeout. If the server allows only shorter
// sessions, leases can be shorter than requested.
//
// A ttl of at least 15 s, the default, gets a longer grant, so that the lease
// outlasts the election of a new leader. The grant ends before the session can
// expire, and lasts at most twice the ttl. If the session ends early, or a
// server shortens it to less than the grant, the holder loses its lease at
// once. A release of that lease takes effect only at the grant's end.
//
// Each waiter watches the entry before its own in the lock's queue, so a
// release wakes only one waiter. With ZooKeeperLayout::kPlain, Curator's
// InterProcessMutex and kazoo's Lock can share the queue. See
// src/manual/stores/zookeeper.md.
//
// The records of cron jobs are persistent nodes with the ACL of the job's lock.
// See LockBackendTraits::keeps_job_records for their names, which a lock cannot
// have. A job's interval is measured on the clock of ZooKeeper's leader.
//
// Errors:
//   kInvalidArgument     A name or a ttl is out of bounds.
//   kUnavailable         No server is reachable, there is no quorum, or the
//                        connection was lost before the response.
//   kPermissionDenied    The ACL of the lock's node denies access.
//   kUnauthenticated     The servers require a different login.
//   kUnimplemented       The server is older than 3.5.
//   kDataLoss            An ephemeral node occupies the lock's path.
//   kResourceExhausted   A quota is exceeded, or the lock's node has run out of
//                        sequence numbers.
//   kFailedPrecondition  The call was made in a forked child.
//
// Thread safety: thread-safe. Callbacks run on the backend's thread or inside
// the call, with no lock held. They must not block or destroy the backend.

#ifndef TRIVET_ADAPTERS_ZOOKEEPER_ZOOKEEPER_LOCK_BACKEND_H_
#define TRIVET_ADAPTERS_ZOOKEEPER_ZOOKEEPER_LOCK_BACKEND_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT ZooKeeperLockBackend : public LockBackend {
 public:
  // Creates a backend without connecting. The first request reports connection
  // errors. Fails with:
  //   kInvalidArgument    An option is invalid.
  //   kUnimplemented      `sasl` is set, or `tls` is set in a build without
  //                       OpenSSL.
  //   kResourceExhausted  A thread or file descriptor cannot be created.
  static absl::StatusOr<std::unique_ptr<ZooKeeperLockBackend>> Open(
      const ZooKeeperOptions& options = {});

  // Fails pending requests with kUnavailable and closes the session, which ends
  // all its leases. Waits up to 1 s for ZooKeeper to confirm that the session
  // is closed.
  // REQUIRES: not called by one of its own callbacks.
  ~ZooKeeperLockBackend() override;

  LockBackendTraits Traits() const override;
  uint64_t Progress() const override;
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override;
  void AcquireWithIntent(const LeaseKey& key, absl::Duration ttl,
                         AcquireIntent intent, MonotonicTime deadline,
                         Done<std::optional<LeaseGrant>> done) override;
  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<std::optional<LeaseGrant>> done) override;
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override;
  void AwaitRelease(const LeaseKey& key,
                    absl::AnyInvocable<void() &&> done) override;
  void AwaitLoss(const LeaseKey& key,
                 absl::AnyInvocable<void(absl::Status) &&> done) override;
  void Inspect(const LeaseKey& key, MonotonicTime deadline,
               Done<std::optional<LeaseHolder>> done) override;
  void ListHeld(const std::string& prefix, MonotonicTime deadline,
                Done<std::vector<HeldLease>> done) override;
  void FindHeld(const std::string& prefix, int count, MonotonicTime deadline,
                Done<std::vector<int>> done) override;

  // Reports the date of this backend's latest queue entry, plus the time that
  // has passed since. Fails with kUnimplemented before the first entry.
  void ReadClock(const LeaseKey& key, MonotonicTime deadline,
                 Done<absl::Time> done) override;

  // Reports a session that the server has shortened to less than two ttls.
  std::vector<std::string> SafetyWarnings() const override;

  // Always fails with kUnimplemented. Breaking a lease means refusing its
  // renewals until it expires, but in ZooKeeper a lease does not expire while
  // the holder's session is alive.
  void BreakLease(const LeaseKey& key, FencingToken token,
                  MonotonicTime deadline, Done<bool> done) override;

 private:
  class Impl;
  explicit ZooKeeperLockBackend(std::shared_ptr<Impl> impl);
  const std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_ZOOKEEPER_ZOOKEEPER_LOCK_BACKEND_H_
