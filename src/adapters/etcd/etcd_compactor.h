// SPDX-License-Identifier: Apache-2.0
//
// EtcdCompactor: keeps the history of renewals from filling a stock etcd.
//
// By default etcd keeps all history, and refuses every write at 2 GiB. One idle
// election gets there within months. So once the database has reached half of
// that size, the compactor drops the history except for the last million
// revisions. That changes nothing on a server that is compacted regularly.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_ETCD_ETCD_COMPACTOR_H_
#define TRIVET_SRC_ADAPTERS_ETCD_ETCD_COMPACTOR_H_

#include <cstdint>

#include "absl/base/thread_annotations.h"
#include "src/adapters/etcd/etcd_client.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class EtcdCompactor {
 public:
  // `client` must be stopped before the compactor is destroyed.
  explicit EtcdCompactor(EtcdClient* client) : client_(*client) {}

  // Call this with the revision of each write's response.
  void OnWrite(int64_t revision);

 private:
  EtcdClient& client_;
  Mutex mu_;
  MonotonicTime check_at_ ABSL_GUARDED_BY(mu_) = MonotonicTime::InfinitePast();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ETCD_ETCD_COMPACTOR_H_
