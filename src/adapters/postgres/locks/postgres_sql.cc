// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/locks/postgres_sql.h"

#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_primary.h"
#include "src/internal/strings.h"
#include "src/lock/jobs/job_names.h"
#include "src/store/name_sweep.h"
#include "src/store/reservation.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Concurrent CREATE ... IF NOT EXISTS statements can fail, hence the advisory
// lock. CREATE is skipped if the table exists, because the user may lack the
// privilege.
constexpr char kMake[] = R"sql(
BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL search_path = pg_catalog;
DO $do$
BEGIN
  IF to_regclass('{table}') IS NULL THEN
    PERFORM pg_advisory_xact_lock(8390891584272000);
    IF to_regnamespace('{schema}') IS NULL THEN
      CREATE SCHEMA {schema};
    END IF;
    CREATE TABLE IF NOT EXISTS {table} ({columns});
  END IF;
  IF (SELECT relpersistence <> 'p' FROM pg_class
      WHERE oid = to_regclass('{table}')) THEN
    RAISE object_not_in_prerequisite_state
      USING MESSAGE = '{table} is unlogged: a crash would empty it';
  END IF;
END
$do$;
COMMIT;
)sql";

// The SQLSTATE 3DT01 is trivet's own, in the class of a missing database.
// PostgresError translates it.
constexpr char kFind[] = R"sql(
DO $do$
BEGIN
  IF pg_catalog.to_regclass('{lease}') IS NULL THEN
    RAISE SQLSTATE '3DT01' USING MESSAGE = 'there is no table {lease}';
  END IF;
END
$do$;
)sql";

constexpr char kLeaseColumns[] =
    "lock bytea PRIMARY KEY, token bigint NOT NULL, lease_id bytea NOT NULL, "
    "owner bytea NOT NULL, ttl bigint NOT NULL, until bigint NOT NULL, "
    "clock bigint NOT NULL";
constexpr char kRegisterColumns[] =
    "key bytea PRIMARY KEY, version bigint NOT NULL, value bytea NOT NULL";

// Whether the row s is the server record, and describes the running server as
// it is configured now. Each restart or failover changes {clock}, so a grant
// needs no function for the timeline, which a managed service may refuse.
constexpr char kIsCurrentRecord[] = R"sql(
  s.lock = '' AND s.clock = {clock} AND s.owner = {standbys}
  AND s.until <= {now})sql";

constexpr char kStandbysOfRecord[] = R"sql(
  CASE current_setting('synchronous_standby_names')
    WHEN '' THEN ''::bytea ELSE 'sync' END)sql";

// Only a promotion raises the timeline. It has lost nothing if the previous
// primary waited for a synchronous standby. The record describes that primary
// only if no timeline lies between the two.
//
// A grace period that seems to begin in the future is moved to the present, so
// that a clock that is behind cannot prolong it.
constexpr char kRecordServer[] = R"sql(
DO $do$
DECLARE timeline bigint;
BEGIN
  BEGIN
    timeline := {timeline};
  EXCEPTION WHEN OTHERS THEN NULL;
  END;
  IF EXISTS (SELECT FROM {lease} s
      WHERE {is_current} AND s.ttl = coalesce(timeline, s.ttl)) THEN
    RETURN;
  END IF;
  INSERT INTO {lease} AS s (lock, token, lease_id, owner, ttl, until, clock)
  VALUES ('', 0, '', {standbys}, coalesce(timeline, 0), 0, {clock})
  ON CONFLICT (lock) DO UPDATE SET
    until = CASE
      WHEN s.ttl > 0 AND timeline > s.ttl + (s.owner = 'sync')::int THEN {now}
      ELSE least(s.until, {now}) END,
    owner = excluded.owner,
    ttl = coalesce(timeline, s.ttl),
    clock = excluded.clock;
{on_error}END
$do$)sql";

// The commit waits for no standby, because any later grant also replicates it.
// If the statement fails, the first Acquire repeats it and reports the error.
constexpr char kTryRecordServer[] = R"sql(
BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL search_path = pg_catalog;
SET LOCAL synchronous_commit = off;
SET LOCAL lock_timeout = '100ms';
{record_server};
COMMIT;
)sql";

// {now} is evaluated at each use, because the statement may wait for the row.
//
// If the statement restarts this lease's ttl, it also restarts all other leases
// that look expired under an outdated clock. Otherwise a writer of a shared
// lock would wait a full ttl for each dead reader in turn.
constexpr char kAnchor[] = R"sql(
WITH own AS (
  UPDATE {lease} SET until = {now} + ttl, clock = {clock}
  WHERE lock = $1 AND lease_id <> ''
    AND (clock <> {clock} OR until > {now} + ttl)
  RETURNING lock)
UPDATE {lease} SET until = {now} + ttl, clock = {clock}
WHERE EXISTS (SELECT FROM own) AND lock = ANY (ARRAY(
  SELECT lock FROM {lease}
  WHERE lock <> $1 AND lease_id <> '' AND clock <> {clock} AND until <= {now}
  FOR UPDATE SKIP LOCKED)))sql";

// `holder` lets a refused request finish without writing, so it waits for
// neither the disk nor a row lock. The final WHERE catches a concurrent grant
// that `holder` missed.
//
// A token is the current time, or the last token + 1 if that is larger. A plain
// counter would repeat tokens, because a promoted or restored server may have
// lost its last grants. If such a server's clock is behind, the token jumps by
// 2^32.
//
// The server record holds a lower bound for new tokens, so that the tokens of
// deleted rows do not repeat.
constexpr char kAcquire[] = R"sql(
WITH asked AS MATERIALIZED (
  SELECT at, s.token AS lowest, s.until + $5 - at AS grace_left,
    (SELECT lease_id FROM {lease} h
     WHERE h.lock = $1 AND h.lease_id <> '' AND h.until > at) AS holder
  FROM (SELECT {now} AS at) AS present, {lease} s WHERE {is_current}),
granted AS (
INSERT INTO {lease} AS l (lock, token, lease_id, owner, ttl, until, clock)
SELECT $1, greatest(at, lowest + 1), $2, $3, $4, at + $4, {clock} FROM asked
WHERE coalesce(holder = $2, grace_left <= 0){in_turn}
ON CONFLICT (lock) DO UPDATE SET
  token = CASE
    WHEN l.lease_id = excluded.lease_id AND l.until > {asked}
      THEN l.token
    WHEN l.token < excluded.token THEN excluded.token
    WHEN l.clock = excluded.clock THEN l.token + 1
    ELSE l.token + 4294967296 END,
  lease_id = excluded.lease_id,
  owner = excluded.owner,
  ttl = CASE
    WHEN l.lease_id = excluded.lease_id AND l.until > {asked}
      THEN greatest(l.ttl, excluded.ttl)
    ELSE excluded.ttl END,
  until = greatest(l.until, excluded.until),
  clock = excluded.clock
WHERE l.lease_id IN ('', excluded.lease_id) OR l.until <= {asked}
RETURNING token)
SELECT (TABLE granted), CASE WHEN holder IS NULL THEN grace_left END
FROM asked)sql";

// A renewal never shortens a lease.
constexpr char kRenew[] = R"sql(
UPDATE {lease}
SET ttl = greatest(ttl, $3), until = greatest(until, {now} + $3)
WHERE lock = $1 AND lease_id = $2 AND until > {now}
RETURNING token, (SELECT s.clock FROM {lease} s WHERE {is_current}))sql";

// A release keeps the row, because the next token must exceed the row's token.
// `until` gets the time of the release, from which a reservation is timed. That
// time is negated, so that the next lease cannot inherit it as its expiry.
constexpr char kRelease[] = R"sql(
WITH freed AS (
  UPDATE {lease} SET lease_id = '', owner = '', ttl = 0, until = -{now}
  WHERE lock = $1 AND lease_id = $2 RETURNING lock)
SELECT pg_notify('trivet_' || $3, '') FROM freed)sql";

// The remaining time is NULL after a restart of the server, because the next
// request will restart the lease's ttl.
constexpr char kSelectHeld[] = R"sql(
SELECT lock, owner, token, lease_id,
  CASE WHEN clock = {clock} THEN greatest(until - {now}, 0) END
FROM {lease} WHERE lease_id <> '' AND (clock <> {clock} OR until > {now}))sql";

constexpr char kFindHeld[] = R"sql(
SELECT held.*, s.until + $3 - {now}
FROM {lease} s LEFT JOIN ({list}) AS held ON true WHERE {is_current})sql";

constexpr char kBreak[] = R"sql(
UPDATE {lease} SET lease_id = $3, clock = {clock},
  until = CASE WHEN clock = {clock} THEN until ELSE {now} + ttl END
WHERE lock = $1 AND token = $2 AND lease_id <> ''
  AND (clock <> {clock} OR until > {now})
RETURNING token)sql";

constexpr char kPollLease[] = R"sql(
SELECT until - {now} FROM {lease}
WHERE lock = $1 AND lease_id <> '' AND clock = {clock}
  AND until > {now} AND until <= {now} + ttl)sql";

// A row is old if its last grant and the end of that lease are. The record of a
// cron job ends in a year, so it stays.
constexpr char kReadPage[] = R"sql(
WITH old AS MATERIALIZED (SELECT {now} - {kept_for} AS before),
page AS (
  SELECT lock, greatest(token, abs(until)) AS used FROM {lease}
  WHERE lock > $1 ORDER BY lock LIMIT {page_size})
SELECT (SELECT lock FROM page ORDER BY lock DESC LIMIT 1), count(*),
  max(before) FILTER (WHERE used < before)
FROM page, old)sql";

constexpr char kRaiseBound[] = R"sql(
UPDATE {lease} SET token = $2 WHERE lock = $1 AND token < $2)sql";

// The bound is read again, because a failover may have lost its increase.
constexpr char kDeleteOld[] = R"sql(
DELETE FROM {lease} WHERE lock = ANY (ARRAY(
  SELECT lock FROM {lease}
  WHERE lock > $1 AND lock <= $2 AND greatest(token, abs(until)) < $3
    AND $3 <= (SELECT token FROM {lease} WHERE lock = '')
  FOR UPDATE SKIP LOCKED)))sql";

// The table is optional, so no error here may fail the connection, and the
// commit waits for no standby. The table is unlogged, so that a refused request
// can write a reservation without waiting for the disk.
constexpr char kMakeReservations[] = R"sql(
BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL search_path = pg_catalog;
SET LOCAL synchronous_commit = off;
SET LOCAL lock_timeout = '1s';
DO $do$
BEGIN
  IF to_regclass('{reservation}') IS NULL THEN
    PERFORM pg_advisory_xact_lock(8390891584272000);
    CREATE UNLOGGED TABLE IF NOT EXISTS {reservation} (
      lock bytea PRIMARY KEY, lease_id bytea NOT NULL, since bigint NOT NULL,
      token bigint NOT NULL);
  END IF;
EXCEPTION WHEN OTHERS THEN NULL;
END
$do$;
COMMIT;
)sql";

constexpr char kFindReservations[] = R"sql(
SELECT 1 AS {may_reserve}
FROM (VALUES ('SELECT'), ('INSERT'), ('UPDATE'), ('DELETE')) AS needs (name)
HAVING pg_catalog.bool_and(pg_catalog.has_table_privilege(
  pg_catalog.to_regclass('{reservation}'), name));
)sql";

// Whether the reservation r is in force, given the lock's row h. It ends with
// any later grant, or {lasts} after the release or expiry. The other two bounds
// end it if the clock is set back.
constexpr char kInForce[] = R"sql(
  h.lock = r.lock AND r.token BETWEEN h.token AND greatest(h.token, {now})
  AND {now} BETWEEN -h.until AND abs(h.until) + {lasts})sql";

// The condition that refuses a request while an earlier waiter has a
// reservation. It never refuses a holder that repeats its request.
constexpr char kInTurn[] = R"sql(
AND NOT EXISTS (SELECT FROM {reservation} r, {lease} h
  WHERE r.lock = $1 AND $2 NOT IN (r.lease_id, h.lease_id)
    AND r.since <= at - $6 AND {in_force}))sql";

// A reservation ends when the lease's token exceeds the reservation's token.
// The latter is at least the current time, so that the reservation survives a
// grant that is still committing. A heavily contended lock nearly always has
// such a grant.
constexpr char kReserve[] = R"sql(
INSERT INTO {reservation} AS r (lock, lease_id, since, token)
SELECT $1, $2, {now} - $3, greatest(h.token, {now}) FROM {lease} h
WHERE h.lock = $1 AND h.lease_id <> $2
  AND NOT EXISTS (SELECT FROM {reservation} r
    WHERE (r.lease_id = $2 OR r.since <= {now} - $3) AND {in_force})
ON CONFLICT (lock) DO UPDATE SET
  lease_id = excluded.lease_id, since = excluded.since, token = excluded.token
WHERE excluded.since < r.since
  OR NOT EXISTS (SELECT FROM {lease} h WHERE {in_force}))sql";

constexpr char kWithdraw[] = R"sql(
WITH withdrawn AS (
  DELETE FROM {reservation} WHERE lock = $1 AND lease_id = $2 RETURNING lock)
SELECT pg_notify('trivet_' || $3, '') FROM withdrawn)sql";

constexpr char kDeleteEndedReservations[] = R"sql(
DELETE FROM {reservation} WHERE lock = ANY (ARRAY(
  SELECT lock FROM {reservation} r
  WHERE NOT EXISTS (SELECT FROM {lease} h WHERE {in_force})
  FOR UPDATE SKIP LOCKED)))sql";

constexpr char kPollInTurn[] = R"sql(
SELECT ({poll}), r.lease_id, least(abs(h.until) - {now}, 0) + {lasts},
  {now} - h.token
FROM {lease} h LEFT JOIN {reservation} r ON {in_force}
WHERE h.lock = $1)sql";

constexpr char kRead[] = R"sql(
SELECT version, value, nullif(current_setting('synchronous_standby_names'), '')
FROM {register} WHERE key = $1)sql";

// The logical message makes the commit wait for the standbys, as in
// kAwaitStandbys. In the WAL, the message follows the commit that wrote the
// row.
constexpr char kReadReplicated[] = R"sql(
SELECT version, value, pg_logical_emit_message(true, 'trivet', '')
FROM {register} WHERE key = $1)sql";

// Like tokens, versions follow the clock so that they do not repeat after the
// server loses writes.
constexpr char kCreate[] = R"sql(
INSERT INTO {register} (key, version, value) VALUES ($1, {now}, $2)
ON CONFLICT (key) DO NOTHING RETURNING version)sql";
constexpr char kWrite[] = R"sql(
UPDATE {register} SET version = greatest(version + 1, {now}), value = $2
WHERE key = $1 AND version = $3 RETURNING version)sql";

}  // namespace

PostgresSql::PostgresSql(std::string_view schema) {
  // The schema's name is quoted because it may be a reserved word.
  const std::string quoted = absl::StrCat("\"", Sv(schema), "\"");
  const std::string lease = absl::StrCat(quoted, ".trivet_lease");
  const std::string registers = absl::StrCat(quoted, ".trivet_register");
  const auto sql = [&](const std::string& text) {
    return absl::StrReplaceAll(
        absl::StrReplaceAll(text, {{"{in_force}", kInForce},
                                   {"{poll}", kPollLease},
                                   {"{is_current}", kIsCurrentRecord}}),
        {{"{lease}", lease},
         {"{reservation}", quoted + ".trivet_reservation"},
         {"{may_reserve}", kMayReserveColumn},
         {"{lasts}",
          absl::StrCat(absl::ToInt64Microseconds(kReservationLasts))},
         {"{kept_for}",
          absl::StrCat(absl::ToInt64Microseconds(NameSweep::kKeptFor))},
         {"{page_size}", absl::StrCat(NameSweep::kRowsPerStep)},
         {"{register}", registers},
         {"{standbys}", kStandbysOfRecord},
         {"{timeline}", kPostgresTimeline},
         {"{asked}", "excluded.until - excluded.ttl"},
         {"{now}", "(extract(epoch FROM clock_timestamp()) * 1000000)::bigint"},
         {"{clock}",
          "(extract(epoch FROM pg_postmaster_start_time()) * "
          "1000000)::bigint"}});
  };
  const auto make = [&](const std::string& table, const char* columns) {
    return absl::StrReplaceAll(
        kMake,
        {{"{table}", table}, {"{schema}", quoted}, {"{columns}", columns}});
  };
  make_leases = make(lease, kLeaseColumns);
  make_registers = make(registers, kRegisterColumns);
  record_server = sql(absl::StrReplaceAll(kRecordServer, {{"{on_error}", ""}}));
  try_record_server = absl::StrReplaceAll(
      sql(absl::StrReplaceAll(kTryRecordServer,
                              {{"{record_server}", kRecordServer}})),
      {{"{on_error}", "EXCEPTION WHEN OTHERS THEN NULL;\n"}});
  anchor = sql(kAnchor);
  acquire = sql(absl::StrReplaceAll(kAcquire, {{"{in_turn}", ""}}));
  renew = sql(kRenew);
  release = sql(kRelease);
  inspect = sql(kSelectHeld) + " AND lock = $1";
  list = sql(kSelectHeld) +
         " AND lock BETWEEN $1 AND $1 || decode(repeat('ff', 512), 'hex') "
         "ORDER BY position('" +
         kJobInfix + "'::bytea IN lock) > 0 LIMIT $2";
  find_held = absl::StrReplaceAll(sql(kFindHeld), {{"{list}", list}});
  clock = sql("SELECT {now}, $1");
  find_leases = sql(kFind);
  break_lease = sql(kBreak);
  poll = sql(kPollLease);
  read_page = sql(kReadPage);
  raise_bound = sql(kRaiseBound);
  delete_old = sql(kDeleteOld);
  make_reservations = sql(kMakeReservations);
  find_reservations = sql(kFindReservations);
  acquire_in_turn =
      sql(absl::StrReplaceAll(kAcquire, {{"{in_turn}", kInTurn}}));
  reserve = sql(kReserve);
  withdraw = sql(kWithdraw);
  sweep = sql(kDeleteEndedReservations);
  poll_in_turn = sql(kPollInTurn);
  read = sql(kRead);
  read_replicated = sql(kReadReplicated);
  create = sql(kCreate);
  write = sql(kWrite);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
