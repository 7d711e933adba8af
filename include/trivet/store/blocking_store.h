// SPDX-License-Identifier: Apache-2.0
//
// BlockingStore: the interface through which trivet can use a key-value store
// of your own. You implement two blocking methods, Get and CompareAndSet.
// trivet queues its requests, and calls the methods from a separate thread.
// These two methods are all that trivet's locks and shards need from a store.
//
// RegisterStore in trivet/adapters/backends/register_store.h gives your store a
// URL scheme. src/manual/extend/host-interfaces.md has a complete example.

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

// Get and CompareAndSet have the same contract as in VersionedStore: each key
// is a linearizable register, whose version rises with every write. The sizes
// of keys and values are the same too. Unlike the methods of VersionedStore,
// these two may block. They run one at a time, on a thread that trivet starts,
// and must not throw.
//
// Give each call a timeout well below the ttl of the leases that the store
// holds. Return kUnavailable if the call times out or the store is unreachable.
// trivet then fails all queued requests with the same error, so that requests
// do not pile up during an outage.
//
// A caller that is waiting for a lock gets an error if Get or CompareAndSet
// returns kInvalidArgument, kPermissionDenied, kUnauthenticated, kUnimplemented
// or kDataLoss. After any other error, trivet retries, and the caller keeps
// waiting.
class TRIVET_EXPORT BlockingStore {
 public:
  virtual ~BlockingStore() = default;

  // Returns the value and the version of `key`. The version is 0 if `key` was
  // never written.
  virtual absl::StatusOr<VersionedValue> Get(const std::string& key) = 0;

  // Writes `value` durably if `key` is still at `expected_version`, and returns
  // the new, higher version. Returns kAborted if, and only if, `key` has
  // another version.
  virtual absl::StatusOr<uint64_t> CompareAndSet(const std::string& key,
                                                 uint64_t expected_version,
                                                 const std::string& value) = 0;
};

// Wraps `store` in trivet's asynchronous interface, VersionedStore. The
// returned object owns `store`, and calls its methods on a new thread. Errors:
//   kInvalidArgument    `store` is null.
//   kResourceExhausted  the thread cannot be started.
//
// The returned store is thread-safe. Its callbacks run on the new thread, and
// must neither block nor destroy the returned store. Its destructor waits for
// any running call of `store`, and fails the queued calls with kUnavailable. In
// a forked child, every call fails.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<VersionedStore>>
MakeVersionedStore(std::unique_ptr<BlockingStore> store);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_STORE_BLOCKING_STORE_H_
