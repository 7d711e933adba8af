// SPDX-License-Identifier: Apache-2.0
//
// ZooKeeperLockBackend: leases in ZooKeeper, 3.5 or newer, in the order in
// which they were asked for.
//
//   ZooKeeperOptions options;
//   options.servers = {"zk1.internal:2181", "zk2.internal:2181"};
//   absl::StatusOr<std::unique_ptr<ZooKeeperLockBackend>> backend =
//       ZooKeeperLockBackend::Open(options);
//   if (!backend.ok()) return backend.status();
//   auto client = LockClient::Create(&executor, backend->get(), "host-7", {});
//
// How far its tokens can be trusted: kMonotonic. A token is the number of the
// transaction that took the place in line, which rises for as long as ZooKeeper
// keeps its data, also when a lock's node was deleted meanwhile.
//
// All leases of a backend are of one session with ZooKeeper, which begins when
// it is needed. If the process dies, or is cut off, others wait until the
// session ends: for ZooKeeperOptions.session_timeout, whatever the ttl was. A
// ttl is at most half of that; where a server allows shorter sessions only,
// leases are shorter than asked for.
//
// Who waits is woken when the one before it in line is gone, and nobody else
// is. Curator's InterProcessMutex stands in the same line, and others do that
// count its places: see the adapter's README.
//
// Errors: kInvalidArgument (a name or a ttl is out of bounds), kUnavailable (no
// server, none has a majority, or the connection was lost before the answer),
// kPermissionDenied (the lock's node is somebody else's), kUnauthenticated (the
// servers want another login), kUnimplemented (a server older than 3.5),
// kDataLoss (something else stands where the lock's node should),
// kResourceExhausted (a quota, or the numbers of a lock's node are used up),
// kFailedPrecondition (in a forked child).
//
// Thread safety: thread-safe. Callbacks run on a thread of the backend's own,
// or inside the call, with no lock held; they must not block and must not
// destroy the backend.

#ifndef TRIVET_ADAPTERS_ZOOKEEPER_ZOOKEEPER_LOCK_BACKEND_H_
#define TRIVET_ADAPTERS_ZOOKEEPER_ZOOKEEPER_LOCK_BACKEND_H_

#include <memory>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
inline namespace v0_1 {

class TRIVET_EXPORT ZooKeeperLockBackend : public LockBackend {
 public:
  // Connects to nobody yet: whether there is a server is told by what is asked
  // of it. kInvalidArgument: an option is out of bounds. kUnimplemented: TLS or
  // SASL. kResourceExhausted: no thread, no descriptor.
  static absl::StatusOr<std::unique_ptr<ZooKeeperLockBackend>> Open(
      const ZooKeeperOptions& options = {});

  // Answers with kUnavailable what was not answered yet, and ends the session
  // with all its leases. Waits for ZooKeeper to say so, but for no longer than
  // 1 s. REQUIRES: not called by one of
  // its own callbacks.
  ~ZooKeeperLockBackend() override;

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
  class Impl;
  explicit ZooKeeperLockBackend(Impl* impl);
  Impl* const impl_;  // In a forked child it is its parent's, and left alone.
};

}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_ZOOKEEPER_ZOOKEEPER_LOCK_BACKEND_H_
