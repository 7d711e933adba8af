// SPDX-License-Identifier: Apache-2.0
//
// What a PrimaryWatch needs to know of PostgreSQL. A generation is a timeline.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_PRIMARY_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_PRIMARY_H_

#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "src/io/endpoint.h"
#include "src/io/primary_watch.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns one row. A server may refuse it, and then nothing is known.
inline constexpr char kPostgresViewSql[] = R"sql(
SELECT extract(epoch FROM pg_catalog.pg_postmaster_start_time()),
  NOT pg_catalog.pg_is_in_recovery(), system_identifier,
  CASE WHEN pg_catalog.pg_is_in_recovery()
    THEN (pg_catalog.pg_control_checkpoint()).timeline_id
    ELSE ('x' || pg_catalog.left(pg_catalog.pg_walfile_name(
      pg_catalog.pg_current_wal_lsn()), 8))::bit(32)::int END,
  (SELECT setting = 'on' AND source = 'database' FROM pg_catalog.pg_settings
   WHERE name = 'default_transaction_read_only')
FROM pg_catalog.pg_control_system())sql";

inline ServerView PostgresViewOf(const Endpoint& endpoint,
                                 const std::vector<std::string>& row) {
  ServerView view = {endpoint.ToString()};
  if (row.size() != 5 || !absl::SimpleAtoi(row[3], &view.generation))
    return view;
  view.instance = row[0];
  view.is_writable = row[1] == "t";
  view.is_frozen = row[4] == "t";
  view.family = row[2];
  view.primary = view.self = row[3];
  return view;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_PRIMARY_H_
