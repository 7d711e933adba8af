// SPDX-License-Identifier: Apache-2.0
//
// BlockingStore: the interface for adding a store of your own. You implement
// two blocking methods. trivet calls them from a thread with a queue of
// requests, and builds locks and shards on these two methods.
//
// RegisterStore in trivet/adapters/backends/register_store.h gives your store a
// URL scheme. src/manual/stores/own-store.md shows a whole store.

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

// Get and CompareAndSet have the same contract as in VersionedStore. They run
// one at a time, on a thread that trivet starts, and must not throw.
//
// Give each call a time-out well below the ttl of your leases. Return
// kUnavailable if the call times out or the store is unreachable. trivet then
// fails all queued requests with the same error, so that requests do not pile
// up during an outage.
//
// A wait for a lock fails if a call returns kInvalidArgument,
// kPermissionDenied, kUnauthenticated, kUnimplemented or kDataLoss. After any
// other error, the wait retries.
class TRIVET_EXPORT BlockingStore {
 public:
  virtual ~BlockingStore() = default;

  // Returns version 0 if `key` was never written.
  virtual absl::StatusOr<VersionedValue> Get(const std::string& key) = 0;

  // Writes `value` durably if `key` is still at `expected_version`, and returns
  // the new, higher version. Returns kAborted if, and only if, `key` has
  // another version.
  virtual absl::StatusOr<uint64_t> CompareAndSet(const std::string& key,
                                                 uint64_t expected_version,
                                                 const std::string& value) = 0;
};

// Returns a VersionedStore that owns `store`, and calls it on a new thread.
// Errors:
//   kInvalidArgument    `store` is null.
//   kResourceExhausted  the thread cannot be started.
//
// The returned store is thread-safe. Its callbacks run on the new thread, and
// must not block or destroy the store. Its destructor waits for the running
// call, and fails the queued calls with kUnavailable. In a forked child, every
// call fails.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<VersionedStore>>
MakeVersionedStore(std::unique_ptr<BlockingStore> store);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_STORE_BLOCKING_STORE_H_
