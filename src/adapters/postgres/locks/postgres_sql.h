// SPDX-License-Identifier: Apache-2.0
//
// PostgresSql: the SQL statements for leases and registers.
//
// Times are microseconds on the server's clock. The column `clock` identifies
// the server run that wrote `until`, because the clock may differ after a
// failover or restart.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_SQL_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_SQL_H_

#include <string>
#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr char kMayReserveColumn[] = "trivet_may_reserve";

struct PostgresSql {
  // REQUIRES: `schema` contains no quotes.
  explicit PostgresSql(std::string_view schema);

  // Create the table if it is missing. Fail if it is unlogged.
  std::string make_leases;
  std::string make_registers;
  std::string find_leases;  // Fails if the table is missing.

  // In the lease statements, $1 is the lock.
  //
  // Runs before `acquire` and `renew`. Restarts a lease's full ttl if its
  // expiry was written under another clock, or before this clock was set back.
  std::string anchor;

  std::string acquire;  // $2 lease id, $3 owner, $4 ttl. Token, if granted.
  std::string renew;    // $2 lease id, $3 ttl. Token, if renewed.
  std::string release;  // $2 lease id, $3 number of the channel to notify.
  std::string
      inspect;  // Lock, owner, token, lease id, remaining time; if held.
  std::string
      list;  // The same for the prefix $1, in up to $2 rows; records last.
  std::string clock;        // The time. It ignores $1.
  std::string break_lease;  // $2 token, $3 new lease id. Token, if broken.
  std::string poll;  // The lease's remaining time. No row: try `acquire`.

  std::string make_reservations;  // Creates their table, if it can.
  // Returns a row with kMayReserveColumn if the statements below can run.
  std::string find_reservations;

  // Like `acquire`, but yields to the reservation of a waiter that has waited
  // for longer than $5.
  std::string acquire_in_turn;
  std::string reserve;   // $2 lease id, $3 its wait. A holder reserves nothing.
  std::string withdraw;  // Ends a reservation. Its values are as for `release`.
  std::string sweep;     // No values. Deletes all reservations that have ended.
  // The result of `poll`, the reserver's lease id, how long a free lock stays
  // reserved, and the time since the last grant. The first two may be NULL.
  std::string poll_in_turn;

  // $1 is the key.
  std::string read;  // Version, value, the synchronous standbys or NULL.
  // Version, value. A durable commit waits until those standbys have them.
  std::string read_replicated;
  std::string create;  // $2 value. Version, if the key is new.
  std::string write;   // $2 value, $3 expected version. Version, if written.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_SQL_H_
