// SPDX-License-Identifier: Apache-2.0
//
// The log of an elected role in PostgreSQL.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_PLACED_LOG_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_PLACED_LOG_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "src/store/remote_log.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// See OpenPlacedLog.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<PlacedLog>> OpenPlacedPostgresLog(
    const PostgresOptions& options, const std::string& name, bool create);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_PLACED_LOG_H_
