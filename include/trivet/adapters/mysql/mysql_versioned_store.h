// SPDX-License-Identifier: Apache-2.0
//
// MysqlVersionedStore: registers in the table trivet_register, for shards.
//
// Versions follow the server's clock in microseconds, so they also rise across
// a deletion. A server that does not sync each commit is refused with
// kFailedPrecondition. InnoDB shows a commit before it is on disk, so the first
// read of another client's write costs a sync too, and readers need INSERT and
// UPDATE on the table trivet_sync.
//
// See mysql_lock_backend.h for the other errors and thread safety.

#ifndef TRIVET_ADAPTERS_MYSQL_MYSQL_VERSIONED_STORE_H_
#define TRIVET_ADAPTERS_MYSQL_MYSQL_VERSIONED_STORE_H_

#include <cstddef>
#include <memory>

#include "absl/status/statusor.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT MysqlVersionedStore : public VersionedStore {
 public:
  // Limits in bytes. A larger key or value fails with kInvalidArgument, and
  // nothing is written.
  static constexpr size_t kKeySizeMax = size_t{2} << 10;
  static constexpr size_t kValueSizeMax = size_t{1} << 20;

  // Opens the store. Connects and fails like MysqlLockBackend::Open.
  static absl::StatusOr<std::unique_ptr<MysqlVersionedStore>> Open(
      const MysqlOptions& options);
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_MYSQL_MYSQL_VERSIONED_STORE_H_
