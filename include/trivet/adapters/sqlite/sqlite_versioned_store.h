// SPDX-License-Identifier: Apache-2.0
//
// SqliteVersionedStore: a VersionedStore for the processes of one machine, in a
// file and without a server.
//
//   absl::StatusOr<std::unique_ptr<SqliteVersionedStore>> store =
//       SqliteVersionedStore::Open("/var/lib/shop/registers.db");
//   CasLockBackend backend(&executor, store->get());
//
// If you only need locks, prefer SqliteLockBackend, which uses the machine's
// clock and takes over an expired lease immediately. A CasLockBackend on this
// store takes a lease over only after the lease was seen unchanged for a whole
// ttl.
//
// A write is reported only after it is on disk. See sqlite_lock_backend.h for
// the file's requirements, errors and thread safety.

#ifndef TRIVET_ADAPTERS_SQLITE_SQLITE_VERSIONED_STORE_H_
#define TRIVET_ADAPTERS_SQLITE_SQLITE_VERSIONED_STORE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "trivet/adapters/sqlite/sqlite_options.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT SqliteVersionedStore : public VersionedStore {
 public:
  // Limits in bytes. A larger key or value fails with kInvalidArgument, and
  // nothing is written.
  static constexpr size_t kKeySizeMax = size_t{4} << 10;
  static constexpr size_t kValueSizeMax = size_t{256} << 10;

  // Behaves like SqliteLockBackend::Open.
  static absl::StatusOr<std::unique_ptr<SqliteVersionedStore>> Open(
      const std::string& path, SqliteOptions options = {});

  // Behaves like ~SqliteLockBackend.
  ~SqliteVersionedStore() override;

  void Get(std::string key, Done<VersionedValue> done) override;
  void CompareAndSet(std::string key, uint64_t expected_version,
                     std::string value, Done<uint64_t> done) override;

  // Returns a warning if Open could not verify the file's location; see
  // SqliteOptions::strict.
  std::vector<std::string> SafetyWarnings() const;

 private:
  class Impl;
  explicit SqliteVersionedStore(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_SQLITE_SQLITE_VERSIONED_STORE_H_
