// SPDX-License-Identifier: Apache-2.0
//
// The header to include for distributed locks on your own adapters. You supply
// an Executor and a LockBackend. Start with LockClient. Link trivet::lock. The
// guide is src/manual/extend/own-adapters.md.
//
// For locks in a store that you name by a URL, such as a PostgreSQL or Redis
// server, include trivet/locks.h instead.

#ifndef TRIVET_LOCK_CLIENT_H_
#define TRIVET_LOCK_CLIENT_H_

// IWYU pragma: begin_exports
#include "trivet/host/completion.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/process_log.h"
#include "trivet/host/versioned_store.h"
#include "trivet/host/versioned_store_wrapper.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/leader_election.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lease_set.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/lock_observer.h"
#include "trivet/lock/once_options.h"
// IWYU pragma: end_exports

#endif  // TRIVET_LOCK_CLIENT_H_
