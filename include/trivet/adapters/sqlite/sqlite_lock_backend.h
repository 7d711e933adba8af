// SPDX-License-Identifier: Apache-2.0
//
// SqliteLockBackend: leases for the processes of one machine, in a file and
// without a server.
//
//   absl::StatusOr<std::unique_ptr<SqliteLockBackend>> backend =
//       SqliteLockBackend::Open("/var/lib/shop/locks.db");
//   if (!backend.ok()) return backend.status();
//   auto client = LockClient::Create(&executor, backend->get(), "host-7", {});
//
//   process A --+
//               +--> locks.db: a row for each lock (holder, token, end)
//   process B --+
//
// Leases expire by a clock that counts the time since boot. That clock cannot
// be set, and keeps counting while the machine is suspended. Each row records
// the boot id and time namespace of the clock that wrote it. After a reboot, or
// in a container with another time namespace, a process has a different clock
// than the row's writer. Such a process cannot interpret the row's expiry time.
// It takes the lock only after it has seen the row unchanged for the row's full
// ttl.
//
// Fencing tokens increase with each new holder (FenceStrength::kMonotonic). A
// grant is reported only after it is on disk, and a lock's row is never
// deleted, so tokens keep increasing across crashes and power losses. In a new
// file, tokens start again from the beginning, so do not delete the file while
// one of its tokens may be in use.
//
// The file is a SQLite database in WAL mode and may contain other tables. All
// processes must share its -wal, so Open refuses a file that is mounted without
// its folder, has a second hard link, or is on a network file system. Any
// process that can write the file can take any lease in it.
//
// Waiters are served in order and notified of a release. If the next waiter
// does not take the free lock within 500 ms, it is skipped until it repeats its
// Acquire. Concurrent requests share one transaction.
//
// Errors:
//   kInvalidArgument     A name or ttl is out of range.
//   kUnavailable         Another process held the write lock for longer than
//                        busy_timeout, or an I/O error occurred.
//   kResourceExhausted   The disk is full.
//   kPermissionDenied    The file is not writable.
//   kDataLoss            The file is corrupt, or it was moved or deleted while
//                        open and must be reopened.
//   kFailedPrecondition  The call was made in a forked child.
//
// A forked child must not open a database that was open at the fork, either
// through trivet or through SQLite directly. SQLite would treat the parent's
// file locks as the child's and corrupt the file. If trivet had any database
// open at the fork, Open fails in the child for every file. Open cannot detect
// connections that you have opened without trivet. Call exec in the child, or
// fork before opening.
//
// Thread safety: thread-safe. Callbacks run on the backend's thread or inside
// the call, with no mutex held. They must not block or destroy the backend.

#ifndef TRIVET_ADAPTERS_SQLITE_SQLITE_LOCK_BACKEND_H_
#define TRIVET_ADAPTERS_SQLITE_SQLITE_LOCK_BACKEND_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/sqlite/sqlite_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
class SqliteFactory;
}  // namespace internal

class TRIVET_EXPORT SqliteLockBackend : public LockBackend {
 public:
  // Opens the database at `path`, creating it if it is missing. Fails with the
  // errors above, and:
  //   kInvalidArgument   The path is empty, a "file:" URI or ":memory:", the
  //                      file's location is unsafe, or an option is out of
  //                      range.
  //   kUnimplemented     A newer version of trivet wrote the file.
  //   kNotFound          The folder does not exist.
  //   kPermissionDenied  The file or its folder is not writable.
  static absl::StatusOr<std::unique_ptr<SqliteLockBackend>> Open(
      const std::string& path, SqliteOptions options = {});

  // Completes the pending requests. A request that would have to wait for
  // another process fails with kUnavailable.
  // REQUIRES: not called from one of the backend's callbacks.
  ~SqliteLockBackend() override;

  LockBackendTraits Traits() const override;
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

 private:
  friend class internal::SqliteFactory;
  class Impl;
  explicit SqliteLockBackend(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_SQLITE_SQLITE_LOCK_BACKEND_H_
