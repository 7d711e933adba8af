// SPDX-License-Identifier: Apache-2.0
//
// OpenVersionedStore: opens the registers of a store from its URL.

#ifndef TRIVET_ADAPTERS_BACKENDS_OPEN_VERSIONED_STORE_H_
#define TRIVET_ADAPTERS_BACKENDS_OPEN_VERSIONED_STORE_H_

#include <memory>
#include <string_view>

#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Takes the URLs of OpenLockBackend and of RegisterStore, and fails like it.
// Redis, ZooKeeper and memory have no registers, which is kUnimplemented.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<VersionedStore>>
OpenVersionedStore(std::string_view url);

// The same, and reports the store's reconnects and fail-overs to `log`.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<VersionedStore>>
OpenVersionedStoreWithLog(std::string_view url, ConnectionLog log);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_BACKENDS_OPEN_VERSIONED_STORE_H_
