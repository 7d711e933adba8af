// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/postgres_blocking_connection.h"

#include <libpq-fe.h>
#include <sys/poll.h>

#include <utility>

#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/io/poll_loop.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

QueryReply PostgresBlockingConnection::Run(bool is_durable, Exchange exchange) {
  constexpr char kReadOnlyTransaction[] = "25006";
  if (retry_ == Retry::kNever && connection_ != nullptr && !IsAlive())
    connection_ = nullptr;
  while (true) {
    const bool is_new = connection_ == nullptr;
    if (is_new) {
      auto connection = connect_();
      if (!connection.ok()) {
        QueryReply failed;
        failed.status = connection.status();
        return failed;
      }
      connection_ = *std::move(connection);
      has_replicated_ = false;
    }
    PostgresQuery query(connection_.get(), answer_timeout_);
    QueryReply reply = exchange(&query, is_durable && !has_replicated_);
    used_at_ = PollLoop::Now();
    if (is_durable && reply.status.ok()) has_replicated_ = true;
    if (retry_ == Retry::kNever) {
      if (!reply.status.ok()) connection_ = nullptr;
      return reply;
    }
    if (retry_ == Retry::kOnce) query.Rollback();
    if (connection_ != nullptr && !reply.lost &&
        reply.sqlstate != kReadOnlyTransaction)
      return reply;
    connection_ = nullptr;
    if (is_new) return reply;
  }
}

// Asks the server only if the connection was idle or has unexpected input, such
// as the notice of a shutdown.
bool PostgresBlockingConnection::IsAlive() {
  constexpr absl::Duration kTrustedFor = absl::Seconds(1);
  pollfd input = {PQsocket(connection_.get()), POLLIN, 0};
  if (PollLoop::Now() - used_at_ < kTrustedFor && poll(&input, 1, 0) == 0)
    return true;
  return PostgresQuery(connection_.get(), answer_timeout_)
      .Run("SELECT")
      .status.ok();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
