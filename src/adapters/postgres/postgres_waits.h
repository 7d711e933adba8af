// SPDX-License-Identifier: Apache-2.0
// Limits and checks for the server's waits for locks and for synchronous
// standbys. They are needed because a server process goes on waiting after its
// client has timed out and left.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_WAITS_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_WAITS_H_

#include <libpq-fe.h>

#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The lock_timeout that ends a wait before the client gives up.
int64_t LockWaitMillis(absl::Duration answer_timeout);

// A statement that ends this transaction's waits for locks before the client
// gives up. It must be followed by another statement of the same message.
std::string LimitLockWaitsSql(absl::Duration answer_timeout);

// A statement that fails while a commit of this user and application has been
// waiting for a standby for more than `answer_timeout`. It runs before the
// first durable write of a connection, because each reconnect would otherwise
// leave one more waiting process. Cancelling those processes instead would make
// unreplicated writes visible.
std::string CheckStandbysSql(absl::Duration answer_timeout);

// Makes a commit wait until the synchronous standbys have every earlier commit.
// A commit waits only if it has written to the WAL, so this writes an empty
// logical message.
inline constexpr char kAwaitStandbys[] = R"sql(
SELECT pg_logical_emit_message(true, 'trivet', '')
WHERE current_setting('synchronous_standby_names') <> '')sql";

// If the wait for a standby is cancelled, PostgreSQL commits locally, reports
// success, and sends only this warning.
bool IsCancelledStandbyWait(const PGresult* notice);

inline constexpr char kNotReplicated[] =
    "the wait for a synchronous standby was cancelled, so a failover may lose "
    "the commit";

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_WAITS_H_
