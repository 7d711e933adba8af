// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/database/postgres_result_watch.h"

#include <libpq-events.h>
#include <libpq-fe.h>
#include <postgres_ext.h>

#include <functional>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "src/adapters/postgres/postgres_result.h"
#include "trivet/adapters/postgres/postgres_database.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

bool HasErrorField(const PGresult* error, int field, std::string_view value) {
  const char* const actual = PQresultErrorField(error, field);
  return actual != nullptr && value == actual;
}

// Recognizes the error "cached plan must not change result type" by its source
// function. Its SQLSTATE stands for any unsupported feature, and its text
// depends on the server's language.
bool IsStalePlan(const PGresult* error) {
  return HasErrorField(error, PG_DIAG_SQLSTATE, "0A000") &&
         HasErrorField(error, PG_DIAG_SOURCE_FUNCTION, "RevalidateCachedQuery");
}

}  // namespace

PostgresResultWatch::PostgresResultWatch(PGconn* connection,
                                         std::function<void()> on_reset)
    : connection_(connection), on_reset_(std::move(on_reset)) {
  // This has no effect if an earlier branch has registered the procedure.
  PQregisterEventProc(connection_, OnEvent, "trivet", nullptr);
  PQsetInstanceData(connection_, OnEvent, this);
}

PostgresResultWatch::~PostgresResultWatch() {
  PQsetInstanceData(connection_, OnEvent, nullptr);
}

bool PostgresResultWatch::HasSeenCommit() const {
  return has_seen_commit_tag_ ||
         (has_continued_ && PQtransactionStatus(connection_) == PQTRANS_IDLE);
}

int PostgresResultWatch::OnEvent(PGEventId event, void* details,
                                 void* /*unused*/) {
  if (event == PGEVT_RESULTCREATE) {
    const auto* const created = static_cast<PGEventResultCreate*>(details);
    if (void* const watch = PQinstanceData(created->conn, OnEvent))
      static_cast<PostgresResultWatch*>(watch)->OnResult(created->result);
  } else if (event == PGEVT_CONNRESET) {
    const auto* const reset = static_cast<PGEventConnReset*>(details);
    if (void* const watch = PQinstanceData(reset->conn, OnEvent))
      static_cast<PostgresResultWatch*>(watch)->on_reset_();
  }
  // A result of 0 would make the caller's statement fail.
  return 1;
}

void PostgresResultWatch::OnResult(PGresult* result) {
  const std::string_view tag = PQcmdStatus(result);
  if (PQresultStatus(result) == PGRES_FATAL_ERROR) {
    may_have_ended_ = true;
    has_seen_stale_plan_ |= IsStalePlan(result);
    if (error_.ok()) {
      error_ = PostgresDatabase::StatusOfStatement(connection_, result);
      sqlstate_ = SqlStateOf(result);
    }
  } else if (tag == "ROLLBACK") {
    // A COMMIT in a failed transaction also has this tag.
    may_have_ended_ = true;
    error_ = absl::OkStatus();
  } else if (tag == "COMMIT" || tag == "PREPARE TRANSACTION") {
    has_seen_commit_tag_ = true;
  } else if (!tag.empty()) {
    has_continued_ |= may_have_ended_;
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
