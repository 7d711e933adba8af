// SPDX-License-Identifier: Apache-2.0
//
// The header to include for transactions across services. A request changes the
// data of all its services or of none, and takes effect only once even if it is
// retried. Start with ElectedCoordinator::Commit. Link trivet::trivet.
// The guide is src/manual/transactions/across-services.md.

#ifndef TRIVET_SERVICE_H_
#define TRIVET_SERVICE_H_

// IWYU pragma: begin_exports
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/completion.h"
#include "trivet/host/event_log.h"
#include "trivet/host/process_log.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/coordinator_client.h"
#include "trivet/txn/repair.h"
#include "trivet/txn/resource_wrapper.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_observer.h"

// Optional adapters. Each header is installed only if trivet was built with
// that adapter.
#if __has_include("trivet/adapters/etcd/etcd_log_store.h")
#include "trivet/adapters/etcd/etcd_log_store.h"
#endif
#if __has_include("trivet/parts/node/node.h")
#include "trivet/parts/node/node.h"
#endif
#if __has_include("trivet/adapters/postgres/postgres_log_store.h")
#include "trivet/adapters/postgres/postgres_log_store.h"
#endif
#if __has_include("trivet/adapters/postgres/postgres_resource.h")
#include "trivet/adapters/postgres/postgres_resource.h"
#endif
#if __has_include("trivet/adapters/sqlite/sqlite_resource.h")
#include "trivet/adapters/sqlite/sqlite_resource.h"
#endif
// IWYU pragma: end_exports

#endif  // TRIVET_SERVICE_H_
