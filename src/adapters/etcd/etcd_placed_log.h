// SPDX-License-Identifier: Apache-2.0
//
// The logs of elected roles in etcd.

#ifndef TRIVET_SRC_ADAPTERS_ETCD_ETCD_PLACED_LOG_H_
#define TRIVET_SRC_ADAPTERS_ETCD_ETCD_PLACED_LOG_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/store/remote_log.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// See OpenPlacedLog.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<PlacedLog>> OpenPlacedEtcdLog(
    const EtcdOptions& options, const std::string& name, bool create);

// Returns the names of the logs below options.prefix. Writes nothing.
TRIVET_EXPORT absl::StatusOr<std::vector<std::string>> ListEtcdLogs(
    const EtcdOptions& options);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ETCD_ETCD_PLACED_LOG_H_
