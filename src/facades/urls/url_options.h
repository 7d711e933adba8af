// SPDX-License-Identifier: Apache-2.0
//
// Converts a parsed URL to the options of its store. kInvalidArgument: the URL
// has a part that the store does not support, or an invalid value.

#ifndef TRIVET_SRC_FACADES_URLS_URL_OPTIONS_H_
#define TRIVET_SRC_FACADES_URLS_URL_OPTIONS_H_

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

// For a store from RegisterStore. Checks that `url` has only the options that
// `names` lists.
absl::Status CheckOptionNames(const StoreUrl& url,
                              const std::vector<std::string>& names);

// Checks that `url` has nothing after its scheme, as in "memory:".
absl::Status CheckIsBare(const StoreUrl& url);

// Checks that `url` has only an absolute path.
absl::Status CheckIsFolder(const StoreUrl& url);

// The result does not include the database's file, which is `url.path`.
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

// Passes every option for which `is_keyword` returns true on to libpq.
TRIVET_EXPORT absl::StatusOr<PostgresOptions> PostgresOptionsOf(
    const StoreUrl& url, bool (*is_keyword)(const std::string&));

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_URLS_URL_OPTIONS_H_
