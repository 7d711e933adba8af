// SPDX-License-Identifier: Apache-2.0
//
// Access: opens a ReplicatedRows with settings that the public API does not
// offer, so that simulated tests can choose them.

#ifndef TRIVET_SRC_PARTS_REPLICAS_ACCESS_H_
#define TRIVET_SRC_PARTS_REPLICAS_ACCESS_H_

#include <cstddef>
#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "src/internal/random.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/replicas/replicated_rows.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

struct TRIVET_EXPORT Access {
  absl::StatusOr<std::unique_ptr<ReplicatedRows>> Open(
      Executor* executor, VersionedStore* table, LockBackend* locks,
      KeyValueStore* store, ReplicatedOptions options) const;

  // The executor that reads and writes the KeyValueStore. If it is null, the
  // node starts its own thread for that purpose.
  Executor* store_thread = nullptr;
  uint64_t seed = internal::RandomSeed();
  size_t piece_bytes = size_t{256} << 10;
};

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_REPLICAS_ACCESS_H_
