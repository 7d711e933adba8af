// SPDX-License-Identifier: Apache-2.0
//
// MysqlVersionedStore: a VersionedStore that keeps each key in a row of the
// table trivet_register. ShardNode keeps its shared state in such a store.
//
// A key's versions are derived from the server's clock in microseconds, so they
// keep increasing even if a row is deleted and written again. A server that
// does not sync each commit to disk is refused with kFailedPrecondition.
//
// InnoDB makes a commit visible before it is on disk. Get must not return a
// value that a crash could still undo. So when a client first reads a value
// that another client has written, the reader forces a disk sync by writing to
// the table trivet_sync. Even a client that only reads therefore needs INSERT
// and UPDATE on that table.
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

  // Creates a store without connecting. Fails like MysqlLockBackend::Open.
  static absl::StatusOr<std::unique_ptr<MysqlVersionedStore>> Open(
      const MysqlOptions& options);
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_MYSQL_MYSQL_VERSIONED_STORE_H_
