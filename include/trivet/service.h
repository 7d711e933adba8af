// SPDX-License-Identifier: Apache-2.0
//
// Requests that take effect once, across services. Start with
// ElectedCoordinator::RunOnceOrError. Link trivet::trivet;
// src/manual/transactions/across-services.md is the guide.

#ifndef TRIVET_SERVICE_H_
#define TRIVET_SERVICE_H_

// IWYU pragma: begin_exports
#include "trivet/adapters/databases/sql_session.h"
#include "trivet/adapters/elected/elected.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/event_log.h"
#include "trivet/host/process_log.h"
#include "trivet/txn/coordinator_client.h"
#include "trivet/txn/repair.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_observer.h"

// These are installed only if trivet was built with them.
#if __has_include("trivet/adapters/node/node.h")
#include "trivet/adapters/node/node.h"
#endif
#if __has_include("trivet/adapters/postgres/postgres_resource.h")
#include "trivet/adapters/postgres/postgres_resource.h"
#endif
#if __has_include("trivet/adapters/sqlite/sqlite_resource.h")
#include "trivet/adapters/sqlite/sqlite_resource.h"
#endif
// IWYU pragma: end_exports

#endif  // TRIVET_SERVICE_H_
