// SPDX-License-Identifier: Apache-2.0
//
// PostgresOwnConnection: the connection that a PostgresDatabase keeps for
// recovery. It reconnects, and accepts only the database that it reached first.
//
// Statements must be idempotent, because they run again if an old connection
// turns out to be dead. Errors name the database.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_OWN_CONNECTION_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_OWN_CONNECTION_H_

#include <libpq-fe.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/postgres/postgres_blocking_connection.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/io/primary_watch.h"
#include "src/parts/databases/shared_call.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct PostgresIdentity {
  std::string id;
  std::string user;
  std::string oid;
  std::string name;  // The name in messages.
  bool can_prepare = false;
  bool is_pooled = false;
};

class PostgresOwnConnection : ForkGuard {
 public:
  explicit PostgresOwnConnection(PostgresTarget target);

  const PostgresTarget& target() const { return target_; }

  // Connects to learn the identity, unless that is known. Until then,
  // identity() has only its `name`.
  absl::Status Identify();
  const PostgresIdentity& identity() const {
    return is_identified_ ? identity_ : unknown_;
  }

  // Fails unless the connection `other` has the same database and user as this
  // one, and can write without waiting for a missing standby. A copy of the
  // database on another server is rejected.
  absl::Status CheckPeer(PGconn* other, bool* is_pooled);

  // Reconnects if the PrimaryWatch has refused the current server. Fails if
  // there is no other server, or if the database is frozen, which means that
  // default_transaction_read_only is on.
  absl::Status CheckCurrent();

  // Like CheckCurrent, but asks the server first, because a reload of its
  // configuration also freezes sessions that are already open.
  absl::Status CheckCurrentNow();

  // Whether the latest server shows its WAL positions; see postgres_receipt.h.
  bool shows_history() const { return shows_history_; }

  // Returns a warning for each check that the latest server has refused.
  std::vector<std::string> Warnings();

  // Whether the server allows prepared transactions. A restart can change that.
  bool can_prepare() const { return can_prepare_; }
  ServerView view();  // Describes the latest server.

  // Changes whenever this connection reaches another running server.
  uint64_t moves() const { return moves_; }
  // Changes moves(), so that each of the caller's sessions is checked again.
  void DistrustPeers() { ++moves_; }

  // Whether synchronous_standby_names was set in the latest session or commit.
  bool has_standbys() const { return has_standbys_; }
  void NoteStandbys(const std::string& names) {
    has_standbys_ = !names.empty();
  }

  // Reconnects if the address now leads to another server. It checks that at
  // most once a second, unless `is_urgent` is set. Fails if another thread has
  // failed to connect while this call was waiting.
  absl::Status FollowAddress(bool is_urgent);

  QueryReply Read(const std::string& sql);

  // Each of these runs `sql` in a transaction.
  QueryReply WriteDurably(const std::string& sql);
  QueryReply WriteLazily(const std::string& sql);
  QueryReply WriteAndRollBack(const std::string& sql);

  // Returns once the synchronous standbys have every earlier commit.
  absl::Status AwaitStandbys();

  // Runs `sql`, which waits for the standbys, outside a transaction.
  QueryReply RunDurably(const std::string& sql);

  // Calls RunDurably for each statement. Without a pooler, the statements share
  // a round trip.
  std::vector<QueryReply> RunEachDurably(
      const std::vector<std::string>& statements);

  // Like RunDurably, but under `role`. REQUIRES: the connection is not pooled,
  // because the role would pass to another client.
  QueryReply RunDurablyAs(const std::string& role, const std::string& sql);

  // Returns the schemas that have `table`, except those whose names are not
  // valid in PostgresOptions.
  absl::StatusOr<std::vector<std::string>> SchemasWith(const char* table);

 private:
  std::string Begin() const;
  QueryReply Run(const std::string& sql, bool is_durable);
  QueryReply Exchange(bool is_durable,
                      absl::FunctionRef<QueryReply(PostgresQuery*)> ask);
  absl::StatusOr<PostgresTarget::Connection> Connect();
  absl::Status FailureSince(MonotonicTime asked_at) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status CheckSame(const PostgresIdentity& other) const;
  absl::Status Named(const absl::Status& status) const;
  absl::Status ErrorOf(const QueryReply& reply) const;

  const PostgresTarget target_;
  const PostgresIdentity unknown_;
  PostgresIdentity identity_;  // Constant once `is_identified_` is set.
  std::atomic<bool> is_identified_{false};

  std::atomic<bool> has_standbys_{false};
  std::atomic<bool> can_prepare_{false};
  std::atomic<bool> shows_history_{false};
  std::atomic<uint64_t> moves_{0};
  Mutex view_mu_;  // Never held while a call blocks.
  ServerView view_ ABSL_GUARDED_BY(view_mu_);

  SharedCall standbys_;

  Mutex mu_;
  // The start time and the error of the latest request that ended without a
  // connection.
  MonotonicTime failed_try_began_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfinitePast();
  absl::Status failure_ ABSL_GUARDED_BY(mu_);
  MonotonicTime followed_at_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfinitePast();
  const std::shared_ptr<PostgresBlockingConnection> connection_
      ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_OWN_CONNECTION_H_
