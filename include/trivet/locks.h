// SPDX-License-Identifier: Apache-2.0
//
// The header to include for distributed locks. The locks are kept in a store
// that you name by a URL, such as a PostgreSQL or Redis server. Start with
// Locks::RunLocked, RunShared, RunOncePer, LockedWorker or Partitions. Link
// trivet::trivet. The guide is src/manual/locks/take-a-lock.md.
//
// For locks on your own adapters, include trivet/lock_client.h instead.

#ifndef TRIVET_LOCKS_H_
#define TRIVET_LOCKS_H_

// IWYU pragma: begin_exports
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/completion.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/event_log.h"
#include "trivet/host/process_log.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/leader_election.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lease_set.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/lock_observer.h"
#include "trivet/lock/once_options.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/parts/locks/partitions.h"
#include "trivet/parts/locks/stop_token.h"

// Checks of fencing tokens, with which a store rejects the writes of a lock's
// former holder. Each header is installed only if trivet was built with the
// adapter for that store.
#if __has_include("trivet/adapters/etcd/etcd_fence.h")
#include "trivet/adapters/etcd/etcd_fence.h"
#endif
#if __has_include("trivet/adapters/mysql/mysql_fence.h")
#include "trivet/adapters/mysql/mysql_fence.h"
#endif
#if __has_include("trivet/adapters/postgres/postgres_fence.h")
#include "trivet/adapters/postgres/postgres_fence.h"
#endif
#if __has_include("trivet/adapters/redis/redis_fence.h")
#include "trivet/adapters/redis/redis_fence.h"
#endif
#if __has_include("trivet/adapters/sqlite/sqlite_fence.h")
#include "trivet/adapters/sqlite/sqlite_fence.h"
#endif
#if __has_include("trivet/adapters/zookeeper/zookeeper_fence.h")
#include "trivet/adapters/zookeeper/zookeeper_fence.h"
#endif
// IWYU pragma: end_exports

#endif  // TRIVET_LOCKS_H_
