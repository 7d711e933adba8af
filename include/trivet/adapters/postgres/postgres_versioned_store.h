// SPDX-License-Identifier: Apache-2.0
//
// PostgresVersionedStore: a VersionedStore in a PostgreSQL database.
//
//   PostgresOptions options;
//   options.connection = "host=db.internal dbname=shop user=locks";
//   absl::StatusOr<std::unique_ptr<PostgresVersionedStore>> store =
//       PostgresVersionedStore::Open(options);
//   CasLockBackend backend(&executor, store->get());
//
// If you only need locks, prefer PostgresLockBackend, which uses the server's
// clock and takes over an expired lease immediately. A CasLockBackend on this
// store takes a lease over only after the lease was seen unchanged for a whole
// ttl.
//
// Each key is a row in the table trivet_register, with its value and version. A
// write is confirmed to its writer, or returned by Get, only after it is on
// disk and on the synchronous standbys. Get can therefore fail while a
// synchronous standby is down. See postgres_lock_backend.h for options, errors
// and thread safety.

#ifndef TRIVET_ADAPTERS_POSTGRES_POSTGRES_VERSIONED_STORE_H_
#define TRIVET_ADAPTERS_POSTGRES_POSTGRES_VERSIONED_STORE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT PostgresVersionedStore : public VersionedStore {
 public:
  // Limits in bytes. A larger key or value fails with kInvalidArgument, and
  // nothing is written.
  static constexpr size_t kKeySizeMax = size_t{2} << 10;
  static constexpr size_t kValueSizeMax = size_t{256} << 10;

  // Behaves like PostgresLockBackend::Open.
  static absl::StatusOr<std::unique_ptr<PostgresVersionedStore>> Open(
      const PostgresOptions& options = {});

  // Behaves like ~PostgresLockBackend.
  ~PostgresVersionedStore() override;

  void Get(std::string key, Done<VersionedValue> done) override;
  void CompareAndSet(std::string key, uint64_t expected_version,
                     std::string value, Done<uint64_t> done) override;

 private:
  class Impl;
  explicit PostgresVersionedStore(std::shared_ptr<Impl> impl);
  const std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_POSTGRES_POSTGRES_VERSIONED_STORE_H_
