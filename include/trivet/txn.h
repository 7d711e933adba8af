// SPDX-License-Identifier: Apache-2.0
//
// The header to include for two-phase commit on your own adapters. You supply
// an Executor, a Transport, a LogStore and a Resource. Start with Coordinator
// and Participant. Link trivet::txn. The guide is
// src/manual/extend/own-adapters.md.
//
// For transactions on ready-made adapters, include trivet/databases.h or
// trivet/service.h instead.

#ifndef TRIVET_TXN_H_
#define TRIVET_TXN_H_

// IWYU pragma: begin_exports
#include "trivet/host/completion.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/log_store_wrapper.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/process_log.h"
#include "trivet/host/transport.h"
#include "trivet/host/transport_wrapper.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/repair.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/resource_wrapper.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_counters.h"
#include "trivet/txn/txn_observer.h"
// IWYU pragma: end_exports

#endif  // TRIVET_TXN_H_
