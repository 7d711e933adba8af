// SPDX-License-Identifier: Apache-2.0
//
// PostgresBlockingConnection: a connection for blocking queries. It connects at
// the first query, and again after it was lost.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_BLOCKING_CONNECTION_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_BLOCKING_CONNECTION_H_

#include <libpq-fe.h>

#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/postgres_target.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class PostgresBlockingConnection {
 public:
  enum class Retry {
    // Tests an old connection before it is used, and closes it after any error.
    kNever,
    // For idempotent statements. They run again on a new connection if an old
    // one turns out to be dead or to lead to a standby.
    kOnce,
    // Like kOnce, but a transaction stays open after Run, and `exchange` may
    // call Close.
    kOnceAndStayOpen,
  };

  using Connect =
      absl::AnyInvocable<absl::StatusOr<PostgresTarget::Connection>()>;

  // Sends the statements. If `check_standbys`, CheckStandbysSql must come
  // first, because this connection has not yet made a durable commit.
  using Exchange =
      absl::FunctionRef<QueryReply(PostgresQuery* query, bool check_standbys)>;

  PostgresBlockingConnection(Connect connect, absl::Duration answer_timeout,
                             Retry retry)
      : connect_(std::move(connect)),
        answer_timeout_(answer_timeout),
        retry_(retry) {}

  // Returns the reply of `exchange`, or the error of `connect`. Set
  // `is_durable` if the statements wait for the synchronous standbys.
  QueryReply Run(bool is_durable, Exchange exchange);

  // Returns the connection, for further statements of an open transaction.
  // Returns null if the connection is closed.
  PGconn* handle() const { return connection_.get(); }
  void Close() { connection_ = nullptr; }

 private:
  bool IsAlive();

  Connect connect_;
  const absl::Duration answer_timeout_;
  const Retry retry_;
  PostgresTarget::Connection connection_{nullptr, nullptr};
  MonotonicTime used_at_;
  // Whether `connection_` has made a durable commit.
  bool has_replicated_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_BLOCKING_CONNECTION_H_
