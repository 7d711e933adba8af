// SPDX-License-Identifier: Apache-2.0
//
// PostgresLockBackend: leases in a PostgreSQL database.
//
//   PostgresOptions options;
//   options.connection = "host=db.internal dbname=shop user=locks";
//   absl::StatusOr<std::unique_ptr<PostgresLockBackend>> backend =
//       PostgresLockBackend::Open(options);
//   if (!backend.ok()) return backend.status();
//   auto client = LockClient::Create(&executor, backend->get(), "host-7", {});
//
// Each lock is a row in the table trivet_lease, which is created if it is
// missing. If the user may not create tables, see src/manual/stores/postgres.md
// for the definition. Each operation takes one transaction and one round trip.
// Concurrent requests can share the same transaction and round trip. The
// backend needs no session state, so it works behind a connection pooler such
// as PgBouncer, even in transaction mode.
//
// Fencing tokens increase with each new holder (FenceStrength::kMonotonic). A
// grant is reported only after it is on disk, and has reached the standbys that
// synchronous_standby_names requires. A failover without a synchronous standby
// can lose a grant, so the new primary grants no free lock until the caller's
// ttl has passed. Tokens are derived from the server's clock. They still
// increase after such a failover, provided that the two servers' clocks differ
// by less than the duration of the failover.
//
// Leases expire by the server's wall clock. Do not set that clock forward while
// leases are held. Setting it back, or failing over to a server with another
// clock, only extends a lease, by at most its ttl.
//
// Waiters learn of a release through NOTIFY, on a second connection, and also
// poll. Behind a pooler, trivet does not use LISTEN, and a waiter notices a
// release within PostgresOptions.answer_timeout.
//
// Waiters are at first served in no particular order. Once a waiter has waited
// for 250 ms, it can reserve the lock, so that it becomes the next holder. The
// waiter that has waited longest gets the reservation, which is a row in the
// table trivet_reservation. Locks also work if the database user has no access
// to that table, but a waiter with a slow network path to the server may then
// never get the lock.
//
// Errors:
//   kInvalidArgument     A name or ttl is out of range.
//   kDeadlineExceeded    The lock is free, but the ttl has not yet passed since
//                        a failover. A LockClient treats the lock as held.
//   kUnavailable         The server is unreachable, did not reply, is a
//                        standby, or has default_transaction_read_only on.
//   kUnauthenticated     The server rejects the user or the password.
//   kPermissionDenied    The user lacks a privilege.
//   kNotFound            The database does not exist.
//   kResourceExhausted   The server's disk or memory is full.
//   kDataLoss            A row is invalid.
//   kUnimplemented       The table has an unexpected definition.
//   kFailedPrecondition  The table is unlogged, or the call was made in a
//                        forked child.
// A missing database ends a wait for a lock at once. So does the SQLSTATE
// 55000, which is reported as kFailedPrecondition.
//
// Thread safety: thread-safe. Callbacks run on the backend's thread or inside
// the call, with no mutex held. They must not block or destroy the backend.

#ifndef TRIVET_ADAPTERS_POSTGRES_POSTGRES_LOCK_BACKEND_H_
#define TRIVET_ADAPTERS_POSTGRES_POSTGRES_LOCK_BACKEND_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT PostgresLockBackend : public LockBackend {
 public:
  // Starts connecting and returns without waiting. The first request reports
  // connection errors. Open itself fails with:
  //   kInvalidArgument    An option is malformed or out of range.
  //   kResourceExhausted  A thread or file descriptor cannot be created.
  static absl::StatusOr<std::unique_ptr<PostgresLockBackend>> Open(
      const PostgresOptions& options = {});

  // Fails all pending requests with kUnavailable.
  // REQUIRES: not called from one of the backend's callbacks.
  ~PostgresLockBackend() override;

  LockBackendTraits Traits() const override;
  uint64_t Progress() const override;
  std::vector<std::string> SafetyWarnings() const override;
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override;
  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<std::optional<LeaseGrant>> done) override;
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override;
  void AwaitRelease(const LeaseKey& key,
                    absl::AnyInvocable<void() &&> done) override;
  void Inspect(const LeaseKey& key, MonotonicTime deadline,
               Done<std::optional<LeaseHolder>> done) override;
  void ListHeld(const std::string& prefix, MonotonicTime deadline,
                Done<std::vector<HeldLease>> done) override;
  void BreakLease(const LeaseKey& key, FencingToken token,
                  MonotonicTime deadline, Done<bool> done) override;
  void FindHeld(const std::string& prefix, int count, MonotonicTime deadline,
                Done<std::vector<int>> done) override;
  void ReadClock(const LeaseKey& key, MonotonicTime deadline,
                 Done<absl::Time> done) override;
  void AcquireWithIntent(const LeaseKey& key, absl::Duration ttl,
                         AcquireIntent intent, MonotonicTime deadline,
                         Done<std::optional<LeaseGrant>> done) override;

 private:
  class Impl;
  explicit PostgresLockBackend(std::shared_ptr<Impl> impl);
  const std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_POSTGRES_POSTGRES_LOCK_BACKEND_H_
