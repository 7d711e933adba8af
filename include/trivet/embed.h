// SPDX-License-Identifier: Apache-2.0
//
// The header to include for embed::Host, which runs transactions and locks on
// your own server's event loop, network and key-value store. Link
// trivet::embed. The guide is src/manual/extend/host.md.
//
// Most servers should start with embed::Cluster, in trivet/cluster.h, which
// also decides which node owns each row. Use Host if your own code decides
// that.

#ifndef TRIVET_EMBED_H_
#define TRIVET_EMBED_H_

// IWYU pragma: begin_exports
#include "trivet/host/completion.h"
#include "trivet/host/event_log.h"
#include "trivet/host/process_log.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/polled_executor.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/embed/stopped_host.h"
#include "trivet/parts/embed/storage.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/repair.h"
#include "trivet/txn/transaction.h"
// IWYU pragma: end_exports

#endif  // TRIVET_EMBED_H_
