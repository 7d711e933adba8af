// SPDX-License-Identifier: Apache-2.0
//
// The header to include for a server that keeps rows in a key-value store of
// its own, and reaches its other nodes over gRPC. Start with OpenCluster, which
// spreads the rows over the nodes, or with OpenReplicatedRows, which replicates
// them. Link trivet::trivet. The guides are src/manual/data/cluster.md and
// src/manual/data/replicated-rows.md.
//
// To keep the rows in RocksDB, also include
// trivet/adapters/rocksdb/rocksdb_store.h, and link trivet::rocksdb. On your
// own event loop and network, include trivet/cluster.h or trivet/replicas.h
// instead of this header.

#ifndef TRIVET_SERVER_H_
#define TRIVET_SERVER_H_

// IWYU pragma: begin_exports
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/backends/open_versioned_store.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/cluster.h"
#include "trivet/parts/node/node.h"
#include "trivet/parts/server/server.h"
#include "trivet/replicas.h"
// IWYU pragma: end_exports

#endif  // TRIVET_SERVER_H_
