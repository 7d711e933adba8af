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
// For locks alone take PostgresLockBackend, which goes by the server's clock
// and so takes over at once what has run out. A row for each register, in the
// table trivet_register. What was written is on disk before it is told.
// Options, errors and threads as postgres_lock_backend.h says.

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
inline namespace v0_1 {

class TRIVET_EXPORT PostgresVersionedStore : public VersionedStore {
 public:
  // In bytes. More is kInvalidArgument, and nothing is written.
  static constexpr size_t kKeySizeMax = size_t{2} << 10;
  static constexpr size_t kValueSizeMax = size_t{256} << 10;

  // As PostgresLockBackend::Open.
  static absl::StatusOr<std::unique_ptr<PostgresVersionedStore>> Open(
      const PostgresOptions& options = {});

  // As ~PostgresLockBackend.
  ~PostgresVersionedStore() override;

  void Get(std::string key, Done<VersionedValue> done) override;
  void CompareAndSet(std::string key, uint64_t expected_version,
                     std::string value, Done<uint64_t> done) override;

 private:
  class Impl;
  explicit PostgresVersionedStore(Impl* impl);
  Impl* const impl_;  // In a forked child it is its parent's, and left alone.
};

}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_POSTGRES_POSTGRES_VERSIONED_STORE_H_
