// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/postgres_primary.h"

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/io/endpoint.h"
#include "src/io/primary_watch.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

enum ViewColumn : size_t {
  kViewIsStandby,
  kViewReadOnly,
  kViewStart,
  kViewSystemId,
  kViewPrimarysTimeline,
  kViewStandbysTimeline,
  kViewColumns,
};

}  // namespace

std::string PostgresViewSql() {
  return TryEachSql({
      "pg_catalog.pg_is_in_recovery()",
      "pg_catalog.current_setting('default_transaction_read_only')",
      "extract(epoch FROM pg_catalog.pg_postmaster_start_time())",
      "(pg_catalog.pg_control_system()).system_identifier",
      kPostgresTimeline,
      "(pg_catalog.pg_control_checkpoint()).timeline_id",
  });
}

absl::StatusOr<ServerView> PostgresViewOf(const Endpoint& endpoint,
                                          const QueryReply& reply) {
  ServerView view = {endpoint.ToString()};
  const auto warn = [&](const char* what, const absl::Status& refusal,
                        const char* unnoticed) {
    view.warnings.push_back(absl::StrCat(
        "PostgreSQL at ", view.name, " does not show ", what, " (",
        refusal.message(), "), so trivet cannot recognize ", unnoticed,
        "; keep former primaries stopped or read-only"));
  };
  // The server forbids plpgsql, or lacks it.
  if (absl::IsPermissionDenied(reply.status) ||
      absl::IsUnimplemented(reply.status)) {
    warn("its state", reply.status, "a former primary");
    return view;
  }
  if (!reply.status.ok()) return reply.status;
  if (reply.rows.empty() || reply.rows[0].size() != kViewColumns) return view;

  view.is_writable = TriedValue(reply, kViewIsStandby).value_or("") != "true";
  view.is_frozen = TriedValue(reply, kViewReadOnly).value_or("") == "on";
  // If the server hides its system identifier, all servers of a URL count as
  // one cluster. That only makes the checks stricter.
  view.family = TriedValue(reply, kViewSystemId).value_or("");

  const absl::StatusOr<std::string> start = TriedValue(reply, kViewStart);
  view.instance = start.value_or("");
  if (!start.ok()) warn("its start time", start.status(), "a second primary");

  const absl::StatusOr<std::string> timeline = TriedValue(
      reply, view.is_writable ? kViewPrimarysTimeline : kViewStandbysTimeline);
  if (!timeline.ok()) {
    warn("its timeline", timeline.status(),
         "a failover that has lost leases, or a former primary that accepts "
         "writes");
  } else if (absl::SimpleAtoi(*timeline, &view.generation)) {
    view.primary = view.self = *timeline;
  }
  return view;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
