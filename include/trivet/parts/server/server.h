// SPDX-License-Identifier: Apache-2.0
//
// OpenCluster and OpenReplicatedRows run an embed::Cluster or an
// embed::ReplicatedRows on the gRPC network of a Node, so that your program
// needs no event loop and no network code. Link trivet::server. See
// src/manual/data/cluster.md, src/manual/data/replicated-rows.md
// and examples/18_bank.
//
// Addresses. Give the Node the other nodes' addresses in NodeOptions::net, as
// `peers` or through `address_of`. With the default options, a node that
// returns at a new address is reached again within 10 s, once its host name or
// `address_of` leads there. A slow DNS server adds to that time. An unreachable
// node is logged.
//
// TLS. Each node's certificate must list the node's name as a DNS name. A
// message is dropped unless its sender's certificate has the name that the
// message claims. Every holder of a certificate is trusted under its own name,
// so use a CA that signs only this service's nodes.
//
// Callbacks. The returned object has one thread of its own, which runs all its
// callbacks and the tasks of Cluster::executor(), one at a time. Do not call
// Poll or Deliver. A callback must not throw or block. If a callback waits for
// a future of the same object, it deadlocks, which trivet logs after 5 s. Any
// other thread may wait for a future, or make a blocking call of
// Cluster::locks(). The exception to the one thread is the destructor, which
// runs the callbacks of the calls that it cancels on the destroying thread.
//
// Destruction. The returned object keeps the node's network and the other
// arguments alive, so the order of destruction does not matter. Call StopAsync
// first for a graceful shutdown. You may destroy the object inside one of its
// callbacks, but not inside your RowWork or LocalWork. When its destructor has
// returned, no further callback starts, and the name can be opened again.
//
// Thread safety: thread-safe. Both functions block on the store. A forked child
// must not use or destroy its copy of the result.

#ifndef TRIVET_PARTS_SERVER_SERVER_H_
#define TRIVET_PARTS_SERVER_SERVER_H_

#include <memory>

#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/node/node.h"
#include "trivet/parts/replicas/replicated_rows.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Opens one node of a Cluster. `store` may also be a std::unique_ptr that you
// hand over. Fails like Cluster::Open, or:
//   kInvalidArgument     `options.host.send` or `wake` is set; leave both null.
//                        Or the TLS certificate lacks `options.host.name`. Or
//                        the node's envelope_size_max is too small for
//                        max_work_bytes; the two defaults fit each other.
//   kAlreadyExists       Something of that name already runs on `node`, even
//                        if it is only a standby. Likewise, no role can start
//                        under that name while the result exists.
//   kFailedPrecondition  The node's transport has stopped.
//   kResourceExhausted   The system has no thread left.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<embed::Cluster>> OpenCluster(
    Node& node, std::shared_ptr<embed::KeyValueStore> store,
    embed::ClusterOptions options);

// Opens one node of a ReplicatedRows. `table` and `locks` are in the store that
// all nodes share. Open `locks` with node.executor(). If you keep your own
// pointer to `locks`, release it before you destroy `node`. Leave
// `options.send` null, and keep the node's envelope_size_max above 2 MiB. Fails
// like ReplicatedRows::Open and OpenCluster.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<embed::ReplicatedRows>>
OpenReplicatedRows(Node& node, std::shared_ptr<VersionedStore> table,
                   std::shared_ptr<LockBackend> locks,
                   std::shared_ptr<embed::KeyValueStore> store,
                   embed::ReplicatedOptions options);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_SERVER_SERVER_H_
