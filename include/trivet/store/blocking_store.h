// SPDX-License-Identifier: Apache-2.0
//
// BlockingStore: a store of your own, as two blocking calls. trivet adds the
// thread and the queue, and builds locks and shards on it.
//
// RegisterStore in trivet/adapters/backends/register_store.h gives it a URL.
// src/manual/stores/own-store.md shows a whole store.

#ifndef TRIVET_STORE_BLOCKING_STORE_H_
#define TRIVET_STORE_BLOCKING_STORE_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// The calls have the contract of VersionedStore. They run one at a time on a
// thread of trivet's, and must not throw.
//
// Give each call a time-out, well below the ttl of your leases, and return
// kUnavailable when it passes or the store cannot be reached. The requests that
// have queued up meanwhile then fail with that error, so an outage builds no
// backlog. kInvalidArgument, kPermissionDenied, kUnauthenticated,
// kUnimplemented and kDataLoss end a wait for a lock; other errors are retried.
class TRIVET_EXPORT BlockingStore {
 public:
  virtual ~BlockingStore() = default;

  // Returns version 0 if `key` was never written.
  virtual absl::StatusOr<VersionedValue> Get(const std::string& key) = 0;

  // Writes `value` durably if `key` is still at `expected_version`, and returns
  // the new, higher version. Returns kAborted if, and only if, it is not.
  virtual absl::StatusOr<uint64_t> CompareAndSet(const std::string& key,
                                                 uint64_t expected_version,
                                                 const std::string& value) = 0;
};

// Starts a thread that calls `store`. Errors:
//   kInvalidArgument    `store` is null.
//   kResourceExhausted  the system has no thread left.
//
// The result is thread-safe. Its callbacks run on that thread, and must not
// block or destroy it. Its destructor waits for the current call, and fails the
// others with kUnavailable. In a forked child, every call fails.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<VersionedStore>>
MakeVersionedStore(std::unique_ptr<BlockingStore> store);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_STORE_BLOCKING_STORE_H_
