// SPDX-License-Identifier: Apache-2.0
//
// EtcdLeasePool: shares one etcd lease among all locks that are acquired or
// renewed at about the same time with about the same ttl.
//
//   lease 1  |-----------------------------|
//              a acquired   b acquired
//   lease 2                        |-----------------------------|
//                                    a renewed
//
// For safety, the pool never uses LeaseKeepAlive. A renewal moves the key to a
// newer lease instead. etcd records a keep-alive only in the memory of the
// member that believes it is the leader, without consensus, so the keep-alive
// is lost with that member. Worse, a paused leader that resumes revokes leases
// that were kept alive during its pause (etcd issue 15247). A grant and a move
// are both committed by a majority.
//
// A lease that ends later has a larger id. A transaction can thus compare ids
// and refuse a delayed request that would shorten a key's life. Ids from
// different machines are not comparable, but a LeaseKey.lease_id is used on one
// machine only.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_ETCD_ETCD_LEASE_POOL_H_
#define TRIVET_SRC_ADAPTERS_ETCD_ETCD_LEASE_POOL_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/etcd/etcd_client.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct EtcdLease {
  int64_t id = 0;  // 0 if there is no lease.
  absl::Duration ttl;
  MonotonicTime ends_at;  // A lower bound, even if etcd's clock is fast.

  // The time left at `now`, measured by etcd's clock.
  absl::Duration LeftAt(MonotonicTime now) const;
};

class EtcdLeasePool {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<EtcdLease>) &&>;

  // `client` must outlive it.
  explicit EtcdLeasePool(EtcdClient* client) : client_(client) {}

  // Calls `done` with a lease that has at least `ttl` left at `now`, and not
  // much more. Passes on the client's errors.
  void Get(absl::Duration ttl, MonotonicTime now, Done done);

  // Like Get, but for the record of a cron job, whose ttl is a year. All
  // processes share one lease for `job` for about a month, so that each run
  // does not leave a lease behind. The lease of a replaced record is not
  // revoked, because that would delete any key that has just been attached to
  // it. The lease's id is larger than the ids from Get.
  void GetForJob(std::string_view job, absl::Duration ttl, MonotonicTime now,
                 Done done);

  // Stops handing out a lease that etcd reported as missing.
  void Forget(int64_t id);

 private:
  struct Waiter {
    absl::Duration ttl;
    MonotonicTime now;
    Done done;
  };
  struct Bucket {
    EtcdLease newest;
    std::vector<Waiter> waiters;  // Waiting for a grant in flight.
  };

  struct Search;

  void EndSearch(const std::shared_ptr<Search>& search);
  EtcdLease NewestOf(absl::Duration length);
  void Grant(absl::Duration length);
  void SendGrant(int64_t id, absl::Duration length, Done done);
  void HandleGrant(const absl::StatusOr<EtcdLease>& lease,
                   absl::Duration length);

  EtcdClient* const client_;
  Mutex mu_;
  std::map<absl::Duration, Bucket> buckets_ ABSL_GUARDED_BY(mu_);
  EtcdLease latest_of_jobs_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ETCD_ETCD_LEASE_POOL_H_
