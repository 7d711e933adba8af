// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/postgres_waits.h"

#include <libpq-fe.h>
#include <postgres_ext.h>

#include <cstdint>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_result.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// The statement looks twice, because a long statement that is healthy also ends
// with a brief wait for the standby.
constexpr char kCheckStandbys[] = R"sql(
DO $$do$$
DECLARE waiting int[];
BEGIN
  IF current_setting('synchronous_standby_names') = '' THEN RETURN; END IF;
  FOR look IN 1..2 LOOP
    SELECT array_agg(pid) INTO waiting FROM pg_catalog.pg_stat_activity
    WHERE wait_event = 'SyncRep' AND usename = session_user
      AND application_name = current_setting('application_name')
      AND query_start < clock_timestamp() - interval '$0 ms'
      AND (look = 1 OR pid = ANY (waiting));
    IF waiting IS NULL THEN RETURN; END IF;
    IF look = 1 THEN PERFORM pg_sleep($0 / 1e4), pg_stat_clear_snapshot(); END IF;
  END LOOP;
  RAISE 'a commit has waited for a synchronous standby for over $0 ms; '
    'start the standby, or change synchronous_standby_names';
EXCEPTION WHEN insufficient_privilege THEN
  RETURN;  -- Writes are safe without this check.
END
$$do$$)sql";

}  // namespace

int64_t LockWaitMillis(absl::Duration answer_timeout) {
  return absl::ToInt64Milliseconds(answer_timeout * 0.8);
}

std::string LimitLockWaitsSql(absl::Duration answer_timeout) {
  return absl::StrCat(
      "SET LOCAL lock_timeout = ", LockWaitMillis(answer_timeout), "; ");
}

std::string CheckStandbysSql(absl::Duration answer_timeout) {
  return absl::Substitute(kCheckStandbys,
                          absl::ToInt64Milliseconds(answer_timeout));
}

// The warning is recognized by its source file, because its SQLSTATE is that of
// any warning, and its text may be translated.
bool IsCancelledStandbyWait(const PGresult* notice) {
  const char* const file = PQresultErrorField(notice, PG_DIAG_SOURCE_FILE);
  return SqlStateOf(notice) == "01000" &&
         (file == nullptr || absl::StrContains(file, "syncrep"));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
