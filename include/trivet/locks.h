// SPDX-License-Identifier: Apache-2.0
//
// Locks in any store, from a URL. Start with Locks::RunLocked, RunShared,
// RunOncePer or LockedWorker. Link trivet::trivet;
// src/manual/locks/take-a-lock.md is the guide.

#ifndef TRIVET_LOCKS_H_
#define TRIVET_LOCKS_H_

// IWYU pragma: begin_exports
#include "trivet/adapters/backends/locks.h"
#include "trivet/host/event_log.h"
#include "trivet/host/process_log.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/once_options.h"
// IWYU pragma: end_exports

#endif  // TRIVET_LOCKS_H_
