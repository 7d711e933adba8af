// SPDX-License-Identifier: Apache-2.0
//
// ListHeld and BreakLease of EtcdLockBackend. `client` must outlive its
// requests.

#ifndef TRIVET_SRC_ADAPTERS_ETCD_ETCD_OPERATOR_H_
#define TRIVET_SRC_ADAPTERS_ETCD_ETCD_OPERATOR_H_

#include <string>
#include <vector>

#include "src/adapters/etcd/etcd_client.h"
#include "src/adapters/etcd/etcd_queue.h"
#include "trivet/config.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void ListEtcdLeases(EtcdClient* client, const EtcdKeySpace& keys,
                    const std::string& prefix,
                    LockBackend::Done<std::vector<HeldLease>> done);

void FindEtcdLeases(EtcdClient* client, const EtcdKeySpace& keys,
                    const std::string& prefix, int count,
                    LockBackend::Done<std::vector<int>> done);
void BreakEtcdLease(EtcdClient* client, const EtcdQueue& queue,
                    FencingToken token, LockBackend::Done<bool> done);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ETCD_ETCD_OPERATOR_H_
