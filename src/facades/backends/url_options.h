// SPDX-License-Identifier: Apache-2.0
//
// Converts a parsed URL to the options of its store. kInvalidArgument: the URL
// has a part that the store does not support, or an invalid value.

#ifndef TRIVET_SRC_FACADES_BACKENDS_URL_OPTIONS_H_
#define TRIVET_SRC_FACADES_BACKENDS_URL_OPTIONS_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/facades/backends/backend_url.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/adapters/sqlite/sqlite_options.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// For "memory:".
absl::Status CheckIsBare(const BackendUrl& url);

// The file is `url.path`.
TRIVET_EXPORT absl::StatusOr<SqliteOptions> SqliteOptionsOf(
    const BackendUrl& url);

TRIVET_EXPORT absl::StatusOr<RedisOptions> RedisOptionsOf(
    const BackendUrl& url);
TRIVET_EXPORT absl::StatusOr<EtcdOptions> EtcdOptionsOf(const BackendUrl& url);
TRIVET_EXPORT absl::StatusOr<ZooKeeperOptions> ZooKeeperOptionsOf(
    const BackendUrl& url);

// Passes on every option for which `is_keyword` returns true.
TRIVET_EXPORT absl::StatusOr<PostgresOptions> PostgresOptionsOf(
    const BackendUrl& url, bool (*is_keyword)(const std::string&));

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_BACKENDS_URL_OPTIONS_H_
