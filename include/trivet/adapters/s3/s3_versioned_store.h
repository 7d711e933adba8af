// SPDX-License-Identifier: Apache-2.0
//
// S3VersionedStore: a VersionedStore (a key-value store with compare-and-set)
// that keeps each key in an object of an S3-compatible bucket. ShardNode keeps
// its shared state in such a store.
//
// A key's first version is the server's time in microseconds, so versions keep
// increasing even if an object is deleted and written again. An object that
// trivet did not write is never overwritten; requests for its key fail with
// kDataLoss.
//
// See s3_lock_backend.h for the other errors, for thread safety, and for the
// probe that checks whether the server supports conditional writes.

#ifndef TRIVET_ADAPTERS_S3_S3_VERSIONED_STORE_H_
#define TRIVET_ADAPTERS_S3_S3_VERSIONED_STORE_H_

#include <cstddef>
#include <memory>

#include "absl/status/statusor.h"
#include "trivet/adapters/s3/s3_options.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT S3VersionedStore : public VersionedStore {
 public:
  // Limits in bytes. A larger key or value fails with kInvalidArgument, and
  // nothing is written.
  static constexpr size_t kKeySizeMax = size_t{2} << 10;
  static constexpr size_t kValueSizeMax = size_t{1} << 20;

  // Creates a store without connecting. Fails like S3LockBackend::Open.
  static absl::StatusOr<std::unique_ptr<S3VersionedStore>> Open(
      const S3Options& options);
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_S3_S3_VERSIONED_STORE_H_
