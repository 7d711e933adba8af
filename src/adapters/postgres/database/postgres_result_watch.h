// SPDX-License-Identifier: Apache-2.0
//
// PostgresResultWatch: notices what the caller's own statements have done to a
// branch, from the results that libpq creates for them.
//
// A query could not find that out, because a failed transaction runs none, and
// a pooler may send it to another session. The watch needs no round trip, and
// works with any library on top of libpq.
//
// libpq cannot unregister an event procedure. The procedure stays on the
// connection, and does nothing while no watch exists.
//
// Thread safety: thread-compatible, like the connection.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_RESULT_WATCH_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_RESULT_WATCH_H_

#include <libpq-events.h>
#include <libpq-fe.h>

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class PostgresResultWatch {
 public:
  // `connection` must outlive this object. `on_reset` runs when PQreset has
  // opened a new session, before the caller can use that session.
  PostgresResultWatch(PGconn* connection, std::function<void()> on_reset);
  ~PostgresResultWatch();

  PostgresResultWatch(const PostgresResultWatch&) = delete;
  PostgresResultWatch& operator=(const PostgresResultWatch&) = delete;

  // Whether the transaction was committed, or has ended in another way after
  // which a statement may have committed alone.
  bool HasSeenCommit() const;

  // Whether a prepared statement has failed because a migration has changed its
  // columns. It fails in the same way until its session ends.
  bool has_seen_stale_plan() const { return has_seen_stale_plan_; }

  // The first error since the last ROLLBACK, which may have been to a
  // savepoint, and that error's SQLSTATE.
  const absl::Status& error() const { return error_; }
  const std::string& sqlstate() const { return sqlstate_; }

 private:
  static int OnEvent(PGEventId event, void* details, void* unused);
  void OnResult(PGresult* result);

  PGconn* const connection_;
  const std::function<void()> on_reset_;
  absl::Status error_;
  std::string sqlstate_;
  bool has_seen_commit_tag_ = false;
  bool has_seen_stale_plan_ = false;
  // Whether there was a ROLLBACK or an error, and whether a later statement has
  // succeeded. The results do not show whether the transaction has ended,
  // because the ROLLBACK may have been to a savepoint, and the error may have
  // come from a COMMIT.
  bool may_have_ended_ = false;
  bool has_continued_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_RESULT_WATCH_H_
