// SPDX-License-Identifier: Apache-2.0
//
// A LogStore in PostgreSQL, for the recovery log of a coordinator or
// participant of two-phase commit. The log is on a server, so a standby process
// on another machine can take it over.
//
//   absl::StatusOr<std::unique_ptr<LogStore>> shared =
//       OpenPostgresLog(PostgresOptions(), "bank");
//
// Records have at most 1,280 KiB, and every append is durable. Callbacks run on
// the log's thread, and must not block or destroy the log. The destructor
// completes the queued appends. See src/manual/transactions/across-services.md.
//
// Thread safety: thread-safe. In a forked child, every call of the log fails.

#ifndef TRIVET_ADAPTERS_POSTGRES_POSTGRES_LOG_STORE_H_
#define TRIVET_ADAPTERS_POSTGRES_POSTGRES_LOG_STORE_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Creates an empty log, and trivet's tables for logs if they are missing.
// `name` has 1 to 512 bytes. The call blocks. Returns kAlreadyExists if a log
// of that name exists.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<LogStore>> CreatePostgresLog(
    const PostgresOptions& options, const std::string& name);

// Opens the log `name` without claiming it. The call blocks. Returns kNotFound
// if the log does not exist. A missing log is not created, because a lost log
// must not be mistaken for an empty one.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<LogStore>> OpenPostgresLog(
    const PostgresOptions& options, const std::string& name);

// Calls `visit` for each record that the log still holds. This function does
// not claim the log, so the log's current writer can continue.
TRIVET_EXPORT absl::Status ReadPostgresLog(const PostgresOptions& options,
                                           const std::string& name,
                                           LogStore::Visitor visit);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_POSTGRES_POSTGRES_LOG_STORE_H_
