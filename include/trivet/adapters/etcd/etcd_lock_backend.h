// SPDX-License-Identifier: Apache-2.0
//
// EtcdLockBackend: leases in etcd, 3.4 or newer.
//
//   EtcdOptions options;
//   options.endpoints = {"etcd-1.internal:2379", "etcd-2.internal:2379"};
//   absl::StatusOr<std::unique_ptr<EtcdLockBackend>> backend =
//       EtcdLockBackend::Open(options);
//   if (!backend.ok()) return backend.status();
//   auto client = LockClient::Create(&executor, backend->get(), "host-7", {});
//
// A majority of etcd's members agrees on each grant, so its tokens are
// kMonotonic: they never fall back while etcd keeps its data. What was restored
// from a backup has another FencingToken.generation, if it was given another
// cluster token, as etcd's manual has it.
//
// Locks are shared with `etcdctl lock`, etcd's v3lock service and
// concurrency.Mutex of its Go client: a lock here excludes them from the one
// whose name is EtcdOptions.prefix and then this lock's, and they are served in
// one line. What they call a lock's revision is FencingToken.value. For them
// '/' and '%' are as other bytes; in a name here they are not, so let them
// stand in the prefix.
//
// A lease lasts a second or a tenth longer than was asked for, and after a
// change of etcd's leader begins anew: whoever waits for a dead holder may wait
// twice as long.
//
// Errors: kInvalidArgument (a name or a ttl is out of bounds), kUnavailable (no
// endpoint, or no answer; etcd has no leader), kUnauthenticated and
// kPermissionDenied (it wants a user, or this one may not do this),
// kResourceExhausted (etcd is full or busy), kDataLoss (what stands in a key of
// ours is not ours), kUnimplemented (it is no etcd), kFailedPrecondition (in a
// forked child).
//
// This stands on gRPC, which does not work in a forked child if it has in the
// parent: let the child run another program, or fork first.
//
// Thread safety: thread-safe. Callbacks run on a thread of the backend's own,
// or inside the call, with no lock held; they must not block and must not
// destroy the backend.

#ifndef TRIVET_ADAPTERS_ETCD_ETCD_LOCK_BACKEND_H_
#define TRIVET_ADAPTERS_ETCD_ETCD_LOCK_BACKEND_H_

#include <memory>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
inline namespace v0_1 {

class TRIVET_EXPORT EtcdLockBackend : public LockBackend {
 public:
  // Connects when something is asked, and tells then whether there is an etcd.
  // kInvalidArgument: an option is out of bounds, or a file cannot be read.
  // kResourceExhausted: no thread. kFailedPrecondition: this process was forked
  // from one that had a backend like this.
  static absl::StatusOr<std::unique_ptr<EtcdLockBackend>> Open(
      const EtcdOptions& options = {});

  // Gives what is under way, such as releases, a second to be answered; the
  // rest is answered with kUnavailable. REQUIRES: not called by one of its own
  // callbacks.
  ~EtcdLockBackend() override;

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
  explicit EtcdLockBackend(Impl* impl);
  Impl* const impl_;  // In a forked child it is its parent's, and left alone.
};

}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_ETCD_ETCD_LOCK_BACKEND_H_
