// SPDX-License-Identifier: Apache-2.0
//
// Converts a parsed URL to the options of its store. Each function fails with
// kInvalidArgument if the URL has a part that the store does not support, or an
// invalid value.

#ifndef TRIVET_SRC_ADAPTERS_BACKENDS_URL_OPTIONS_H_
#define TRIVET_SRC_ADAPTERS_BACKENDS_URL_OPTIONS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/adapters/backends/register_store.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/adapters/kubernetes/kubernetes_options.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/adapters/s3/s3_options.h"
#include "trivet/adapters/sqlite/sqlite_options.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Checks that `url` has only the options that `names` lists. This is the URL
// check for the stores that users add with RegisterStore.
absl::Status CheckOptionNames(const StoreUrl& url,
                              const std::vector<std::string>& names);

// Checks that `url` has nothing after its scheme, as in "memory:".
absl::Status CheckIsBare(const StoreUrl& url);

// Checks that `url` has only an absolute path.
absl::Status CheckIsFolder(const StoreUrl& url);

// Returns the options for an SQLite URL. They do not include the database's
// file, which is `url.path`.
TRIVET_EXPORT absl::StatusOr<SqliteOptions> SqliteOptionsOf(
    const StoreUrl& url);

TRIVET_EXPORT absl::StatusOr<RedisOptions> RedisOptionsOf(const StoreUrl& url);
TRIVET_EXPORT absl::StatusOr<EtcdOptions> EtcdOptionsOf(const StoreUrl& url);
TRIVET_EXPORT absl::StatusOr<ZooKeeperOptions> ZooKeeperOptionsOf(
    const StoreUrl& url);

TRIVET_EXPORT absl::StatusOr<MysqlOptions> MysqlOptionsOf(const StoreUrl& url);
TRIVET_EXPORT absl::StatusOr<KubernetesOptions> KubernetesOptionsOf(
    const StoreUrl& url);
TRIVET_EXPORT absl::StatusOr<S3Options> S3OptionsOf(const StoreUrl& url);

// Returns the options for a PostgreSQL URL. `is_keyword` tells whether a name
// is a connection parameter of libpq. URL options with such names are passed on
// to libpq.
TRIVET_EXPORT absl::StatusOr<PostgresOptions> PostgresOptionsOf(
    const StoreUrl& url, bool (*is_keyword)(const std::string&));

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_BACKENDS_URL_OPTIONS_H_
