// SPDX-License-Identifier: Apache-2.0
//
// The header to include for a sharded service in which your own code replicates
// the data, and trivet decides when shards move. Its main class is ShardNode.
// Link trivet::trivet. The guide is src/manual/extend/shard-node.md.
//
// For rows in a key-value store, start with embed::ReplicatedRows instead, in
// trivet/replicas.h, which replicates them for you.

#ifndef TRIVET_SHARDS_H_
#define TRIVET_SHARDS_H_

// IWYU pragma: begin_exports
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/completion.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/process_log.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"
#include "trivet/parts/shards/shard_router.h"

// Optional adapters. Each header is installed only if trivet was built with
// that adapter.
#if __has_include("trivet/parts/locks/locks.h")
#include "trivet/parts/locks/locks.h"
#endif
#if __has_include("trivet/adapters/backends/open_lock_backend.h")
#include "trivet/adapters/backends/open_lock_backend.h"
#endif
#if __has_include("trivet/adapters/backends/open_versioned_store.h")
#include "trivet/adapters/backends/open_versioned_store.h"
#endif
#if __has_include("trivet/adapters/file/file_versioned_store.h")
#include "trivet/adapters/file/file_versioned_store.h"
#endif
// IWYU pragma: end_exports

#endif  // TRIVET_SHARDS_H_
