// SPDX-License-Identifier: Apache-2.0
//
// OpenVersionedStore: opens a VersionedStore from a URL.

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

// Opens the store that `url` names. Accepts the same URLs as OpenLockBackend,
// including schemes added with RegisterStore, and fails like OpenLockBackend.
// Returns kUnimplemented for Redis, ZooKeeper and memory, which have no
// registers. If `log` is set, it is told of the store's reconnects and
// failovers.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<VersionedStore>>
OpenVersionedStore(std::string_view url, ConnectionLog log = nullptr);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_BACKENDS_OPEN_VERSIONED_STORE_H_
