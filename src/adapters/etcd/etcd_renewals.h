// SPDX-License-Identifier: Apache-2.0
//
// EtcdRenewals: limits the renewals that are under way at etcd.
//
// Each call to etcd has a deadline, and a missed deadline replaces the
// connection. After a pause, a long queue inside the network would therefore
// make every renewal fail, and its repeat would join that queue again. So the
// renewals wait here instead, the oldest first.
//
// The limit grows while renewals are waiting and etcd answers quickly, so that
// a distant cluster carries as many leases as a near one. Slow answers and
// errors lower the limit again.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_ETCD_ETCD_RENEWALS_H_
#define TRIVET_SRC_ADAPTERS_ETCD_ETCD_RENEWALS_H_

#include <cstddef>
#include <deque>
#include <optional>
#include <string>
#include <unordered_map>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT EtcdRenewals {
 public:
  using Done = LockBackend::Done<std::optional<LeaseGrant>>;
  using Start = absl::AnyInvocable<void(Done) &&>;

  // Calls `start(done)` as soon as the limit allows. If a renewal of the same
  // `lease` is still waiting, this one takes its place, and that one fails.
  // Every started renewal must have ended before this object is destroyed.
  void Add(const std::string& lease, Start start, Done done);

 private:
  static constexpr size_t kLimitMin = 64;

  struct Renewal {
    Start start;
    Done done;
  };

  void StartWaiting();
  void OnEnded(bool was_quick);

  Mutex mu_;
  std::deque<std::string> order_ ABSL_GUARDED_BY(mu_);
  std::unordered_map<std::string, Renewal> waiting_ ABSL_GUARDED_BY(mu_);
  size_t under_way_ ABSL_GUARDED_BY(mu_) = 0;
  size_t limit_ ABSL_GUARDED_BY(mu_) = kLimitMin;
  bool is_starting_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ETCD_ETCD_RENEWALS_H_
