// SPDX-License-Identifier: Apache-2.0
//
// The header to include for a transaction that commits atomically in several
// databases, on connections that your program has opened. Start with
// RunTransaction. Link trivet::trivet, which also links the databases'
// client libraries. The guide is src/manual/transactions/across-databases.md.

#ifndef TRIVET_DATABASES_H_
#define TRIVET_DATABASES_H_

// IWYU pragma: begin_exports
#include "trivet/adapters/databases/resource_database.h"
#include "trivet/host/event_log.h"
#include "trivet/host/process_log.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/parts/databases/run_transaction.h"
#include "trivet/txn/transaction.h"

// Optional adapters. Each header is installed only if trivet was built with
// that adapter.
#if __has_include("trivet/adapters/mysql/mysql_database.h")
#include "trivet/adapters/mysql/mysql_database.h"
#endif
#if __has_include("trivet/adapters/postgres/postgres_database.h")
#include "trivet/adapters/postgres/postgres_database.h"
#endif
#if __has_include("trivet/adapters/sqlite/sqlite_database.h")
#include "trivet/adapters/sqlite/sqlite_database.h"
#endif
#if __has_include(<libpq-fe.h>)
#include <libpq-fe.h>
#endif
// IWYU pragma: end_exports

#endif  // TRIVET_DATABASES_H_
