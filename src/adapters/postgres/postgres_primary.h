// SPDX-License-Identifier: Apache-2.0
// What a PrimaryWatch needs to know about PostgreSQL. A server's generation is
// its timeline.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_PRIMARY_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_PRIMARY_H_

#include <string>

#include "absl/status/statusor.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/io/endpoint.h"
#include "src/io/primary_watch.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// An SQL expression for a primary's timeline. It reads the name of the WAL
// file, because the checkpoint's timeline is outdated just after a promotion.
inline constexpr char kPostgresTimeline[] =
    "('x' || pg_catalog.left(pg_catalog.pg_walfile_name("
    "pg_catalog.pg_current_wal_lsn()), 8))::bit(32)::int";

// Returns a query for one row that describes the server. If the server refuses
// a function, only that function's column is lost.
std::string PostgresViewSql();

// Parses the reply to that query. A refusal only adds a warning. Any other
// error is returned, so that an outage cannot switch the checks off.
absl::StatusOr<ServerView> PostgresViewOf(const Endpoint& endpoint,
                                          const QueryReply& reply);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_PRIMARY_H_
