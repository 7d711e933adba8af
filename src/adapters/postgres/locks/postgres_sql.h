// SPDX-License-Identifier: Apache-2.0
//
// PostgresSql: the SQL statements for leases and registers.
//
// Times are microseconds on the server's clock. The column `clock` identifies
// the server run that wrote `until`, because the clock may differ after a
// failover or restart.
//
// The row of trivet_lease with an empty name is the *server record*. It is
// replicated with the leases, so it tells a promoted standby about the previous
// primary:
//
//   token  a lower bound for new tokens
//   owner  "sync" if commits wait for a synchronous standby, and otherwise ""
//   ttl    the timeline, or 0 if the server hides it
//   until  when the last grace period began (see GracePeriod), or 0
//   clock  the server run that the record describes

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

  // These create their table if it is missing, and fail if it is unlogged.
  std::string make_leases;
  std::string make_registers;
  std::string find_leases;  // Fails if the table is missing.

  // Brings the server record up to date. After a promotion that may have lost
  // leases, that begins a grace period. It has no parameters.
  std::string record_server;
  // The same, as a transaction that ignores any error.
  std::string try_record_server;

  // In the lease statements, $1 is the lock.
  //
  // `anchor` runs before `acquire` and `renew`. It restarts a lease's full ttl
  // if the expiry was written under another clock, or before this clock was set
  // back.
  std::string anchor;

  // $2 is the lease id, $3 the owner, $4 the ttl and $5 the grace period.
  // Returns the token if the lease is granted, and what is left of the grace
  // period if the lock is free. Either may be NULL. No row means that the
  // server record is outdated.
  std::string acquire;
  // $2 is the lease id and $3 the ttl. If the lease is renewed, returns the
  // token, and NULL as a second column if the server record is outdated.
  std::string renew;
  // $2 is the lease id, and $3 the number of the channel to notify.
  std::string release;
  // If the lock is held, returns its name, owner, token, lease id and remaining
  // time.
  std::string inspect;
  // Like `inspect`, for up to $2 locks with the prefix $1. The records of cron
  // jobs come last.
  std::string list;
  // Like `list`, with a sixth column for what is left of the grace period $3.
  // If no lock is held, the other columns are NULL. No row means that the
  // server record is outdated.
  std::string find_held;
  // Returns the server's time, and ignores $1.
  std::string clock;
  // $2 is the token and $3 the new lease id. Returns the token if the lease is
  // broken.
  std::string break_lease;
  // Returns the lease's remaining time. No row means that `acquire` is worth
  // trying.
  std::string poll;

  // These are the parts of a NameSweep's step. `read_page` reads the rows after
  // the name $1. It returns their last name, their number, and the time before
  // which a row is old, or NULL if none is.
  std::string read_page;
  // Raises the lower bound for new tokens to $2. $1 is empty.
  std::string raise_bound;
  // Deletes the rows after the name $1 and up to $2 that are older than $3.
  std::string delete_old;

  // Creates the table of reservations, and ignores any error.
  std::string make_reservations;
  // Returns a row with kMayReserveColumn if the statements below can run.
  std::string find_reservations;

  // Like `acquire`, but yields to the reservation of a waiter that has waited
  // for longer than $6.
  std::string acquire_in_turn;
  // $2 is the lease id, and $3 how long it has waited. Does nothing for the
  // current holder.
  std::string reserve;
  // Ends a reservation. It has the same parameters as `release`.
  std::string withdraw;
  // Deletes all reservations that have ended. It has no parameters.
  std::string sweep;
  // Returns the result of `poll`, the lease id of the waiter with the
  // reservation, how long a free lock stays reserved, and the time since the
  // last grant. The first two may be NULL.
  std::string poll_in_turn;

  // In the register statements, $1 is the key.
  //
  // `read` returns the version, the value, and the names of the synchronous
  // standbys or NULL.
  std::string read;
  // Returns the version and the value. A durable commit of this statement waits
  // until the standbys have that version.
  std::string read_replicated;
  // $2 is the value. Returns the version if the key is new.
  std::string create;
  // $2 is the value and $3 the expected version. Returns the new version if the
  // register is written.
  std::string write;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_LOCKS_POSTGRES_SQL_H_
