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
// A row for each lock, in the table trivet_lease, which is made when it is
// missing; src/adapters/postgres/README.md has it for who may not make tables.
// Each operation is one transaction and one round trip, and what is asked at
// the same time shares them. No session keeps anything: a pooler may stand in
// between, one that pools transactions too.
//
// How far its tokens can be trusted: kMonotonic. A grant is on disk, and on the
// standbys that synchronous_standby_names asks for, before it is told. A
// fail-over to a standby that lagged can have forgotten a grant, and then two
// hold the lock; tokens still rise, as long as the clocks of the two servers
// are less apart than the fail-over took.
//
// A lease ends by the wall clock of the server's machine: do not set it forward
// while leases are held. Set back, or another server's after a fail-over, it
// only makes leases last longer, by their ttl at most.
//
// Who waits is told of a release by NOTIFY, over a second connection, and looks
// from time to time; in no order. Behind a pooler trivet does not LISTEN, and a
// release is seen within answer_timeout.
//
// Errors: kInvalidArgument (a name or a ttl is out of bounds), kUnavailable (no
// server, it did not answer, or is a standby), kUnauthenticated and
// kPermissionDenied (it does not know the user, or the user may not do this),
// kNotFound (no such database), kResourceExhausted (its disk or memory is
// full), kDataLoss (a row holds no lease), kUnimplemented (the table is not as
// this trivet knows it), kFailedPrecondition (in a forked child; the table is
// unlogged).
//
// Thread safety: thread-safe. Callbacks run on a thread of the backend's own,
// or inside the call, with no lock held; they must not block and must not
// destroy the backend.

#ifndef TRIVET_ADAPTERS_POSTGRES_POSTGRES_LOCK_BACKEND_H_
#define TRIVET_ADAPTERS_POSTGRES_POSTGRES_LOCK_BACKEND_H_

#include <memory>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
inline namespace v0_1 {

class TRIVET_EXPORT PostgresLockBackend : public LockBackend {
 public:
  // Begins to connect and waits for nothing: whether there is a server is told
  // by what is asked of it. kInvalidArgument: an option is out of bounds.
  // kResourceExhausted: no thread, no descriptor.
  static absl::StatusOr<std::unique_ptr<PostgresLockBackend>> Open(
      const PostgresOptions& options = {});

  // Answers with kUnavailable what was not answered yet.
  // REQUIRES: not called by one of its own callbacks.
  ~PostgresLockBackend() override;

  LockBackendTraits Traits() const override;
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

 private:
  class Impl;
  explicit PostgresLockBackend(Impl* impl);
  Impl* const impl_;  // In a forked child it is its parent's, and left alone.
};

}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_POSTGRES_POSTGRES_LOCK_BACKEND_H_
