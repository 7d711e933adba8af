// SPDX-License-Identifier: Apache-2.0
//
// The table of built-in stores, with one row for each. A row has the store's
// URL schemes, and the functions that open the store from a URL. No other file
// knows which stores this build has.

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/backends/stores.h"
#include "src/adapters/backends/url_options.h"
#include "src/adapters/etcd/etcd_placed_log.h"
#include "src/adapters/mysql/mysql_inventory.h"
#include "src/adapters/postgres/database/postgres_inventory.h"
#include "src/adapters/postgres/postgres_keywords.h"
#include "src/adapters/postgres/postgres_placed_log.h"
#include "src/adapters/postgres/resource/postgres_markers.h"
#include "src/adapters/sqlite/resource/sqlite_markers.h"
#include "src/parts/databases/inventory.h"
#include "trivet/adapters/backends/register_store.h"
#include "trivet/adapters/etcd/etcd_lock_backend.h"
#include "trivet/adapters/etcd/etcd_log_store.h"
#include "trivet/adapters/etcd/etcd_versioned_store.h"
#include "trivet/adapters/kubernetes/kubernetes_lock_backend.h"
#include "trivet/adapters/kubernetes/kubernetes_versioned_store.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/adapters/mysql/mysql_lock_backend.h"
#include "trivet/adapters/mysql/mysql_versioned_store.h"
#include "trivet/adapters/postgres/postgres_lock_backend.h"
#include "trivet/adapters/postgres/postgres_log_store.h"
#include "trivet/adapters/postgres/postgres_versioned_store.h"
#include "trivet/adapters/redis/redis_lock_backend.h"
#include "trivet/adapters/s3/s3_lock_backend.h"
#include "trivet/adapters/s3/s3_versioned_store.h"
#include "trivet/adapters/sqlite/sqlite_database.h"
#include "trivet/adapters/sqlite/sqlite_lock_backend.h"
#include "trivet/adapters/sqlite/sqlite_versioned_store.h"
#include "trivet/adapters/zookeeper/zookeeper_lock_backend.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using Url = const StoreUrl&;

Store SqliteRow() {
  Store row = {{{"sqlite", "///PATH[?strict=true]   for one machine"}},
               [](Url url) { return SqliteOptionsOf(url).status(); }};
#ifdef TRIVET_HAS_SQLITE
  row.open_locks = [](Url url, Executor*) {
    return SqliteLockBackend::Open(url.path, *SqliteOptionsOf(url));
  };
  row.open_registers = [](Url url) {
    return SqliteVersionedStore::Open(url.path, *SqliteOptionsOf(url));
  };
#ifdef TRIVET_HAS_TXN
  row.open_databases = [](Url url) -> absl::StatusOr<Inventory> {
    auto database = SqliteDatabase::OpenUnchanged(url.path);
    if (!database.ok()) return database.status();
    Inventory inventory;
    inventory.databases.push_back(*std::move(database));
    return inventory;
  };
  row.open_resources = [](Url url) { return OpenSqliteResourceData(url.path); };
#endif
#endif
  row.txn_syntax = "sqlite:///FILE[?log=NAME]";
  row.log_folder = [](Url url) { return url.path + ".logs"; };
  row.role_syntax = "sqlite:///FILE";
  row.path_is_file = true;
  return row;
}

// A file: URL names a folder for the logs of elected coordinators and
// participants. This store offers no locks, so the row has no `open_locks`. The
// processes that compete in an election take the file lock of the log instead.
Store FileRow() {
  Store row = {{{"file"}}, CheckIsFolder};
  row.txn_syntax = "file:///FOLDER[?log=NAME]";
  row.log_folder = [](Url url) { return url.path; };
  row.role_syntax = "file:///FOLDER";
  return row;
}

Store RedisRow() {
  Store row = {
      {{"redis",
        "//[USER:PASSWORD@]HOST[:PORT][/DATABASE][?layout=plain]\n"
        "    [&strict=true][&fence_retention=1h][&prefix=TEXT]"},
       {"rediss",
        "//...[?ca=FILE][&cert=FILE&key=FILE][&server_name=NAME]   with TLS"},
       {"redis+unix", "//[USER:PASSWORD@]/PATH[?database=N]"},
       {"redis+sentinel",
        "//[USER:PASSWORD@]HOST[:PORT][,...]/MASTER[/DATABASE]\n"
        "    [?min_replicas=1][&sentinel_password=TEXT]   rediss+sentinel: "
        "with TLS"},
       {"rediss+sentinel"},
       {"redis+cluster",
        "//[USER:PASSWORD@]HOST[:PORT][,...]   rediss+cluster: with TLS"},
       {"rediss+cluster"}},
      [](Url url) { return RedisOptionsOf(url).status(); }};
#ifdef TRIVET_HAS_REDIS
  row.open_locks = [](Url url, Executor*) {
    return RedisLockBackend::Open(*RedisOptionsOf(url));
  };
#endif
  return row;
}

Store EtcdRow() {
  Store row = {
      {{"etcd",
        "//[USER:PASSWORD@]HOST[:PORT][,HOST[:PORT]...][?prefix=TEXT]\n"
        "    [?layout=plain]"},
       {"etcds", "//...[?ca=FILE][&cert=FILE&key=FILE]   etcd with TLS"},
       {"https", "//HOST:PORT[,https://HOST:PORT...]   etcd's own endpoints"},
       {"http"}},
      [](Url url) { return EtcdOptionsOf(url).status(); }};
#ifdef TRIVET_HAS_ETCD
  row.open_locks = [](Url url, Executor*) {
    return EtcdLockBackend::Open(*EtcdOptionsOf(url));
  };
  row.open_registers = [](Url url) {
    return EtcdVersionedStore::Open(*EtcdOptionsOf(url));
  };
  row.read_log = [](Url url, const std::string& name, LogStore::Visitor visit) {
    return ReadEtcdLog(*EtcdOptionsOf(url), name, visit);
  };
  row.open_log = [](Url url, const std::string& name, bool create) {
    return OpenPlacedEtcdLog(*EtcdOptionsOf(url), name, create);
  };
  row.list_logs = [](Url url) { return ListEtcdLogs(*EtcdOptionsOf(url)); };
#endif
  row.txn_syntax = "etcd://...[?log=NAME]";
  row.role_syntax = "etcd://...";
  return row;
}

Store PostgresRow() {
  Store row = {{{"postgres", "//...[?schema=NAME]   any URL that libpq takes"},
                {"postgresql"}},
               // Without libpq, the URL cannot be checked, so every URL passes.
               [](Url) { return absl::OkStatus(); }};
#ifdef TRIVET_HAS_POSTGRES
  static constexpr auto kOptionsOf = [](Url url) {
    return PostgresOptionsOf(url, IsPostgresKeyword);
  };
  row.check = [](Url url) { return kOptionsOf(url).status(); };
  row.open_locks = [](Url url, Executor*) {
    return PostgresLockBackend::Open(*kOptionsOf(url));
  };
  row.open_registers = [](Url url) {
    return PostgresVersionedStore::Open(*kOptionsOf(url));
  };
  row.read_log = [](Url url, const std::string& name, LogStore::Visitor visit) {
    return ReadPostgresLog(*kOptionsOf(url), name, visit);
  };
  row.open_log = [](Url url, const std::string& name, bool create) {
    return OpenPlacedPostgresLog(*kOptionsOf(url), name, create);
  };
#ifdef TRIVET_HAS_TXN
  row.open_databases = [](Url url) {
    return TakePostgresInventory(*kOptionsOf(url));
  };
  row.open_resources = [](Url url) {
    return OpenPostgresResourceData(*kOptionsOf(url));
  };
#endif
#endif
  row.txn_syntax = "postgres://...[?log=NAME]";
  row.role_syntax = "postgres://...";
  return row;
}

Store ZooKeeperRow() {
  Store row = {
      {{"zk",
        "//[USER:PASSWORD@]HOST[:PORT][,HOST[:PORT]...][/BASE][?layout=plain]\n"
        "    [?session_timeout=40s]   the ttl is at most half of this"},
       {"zks", "//...   zk with TLS, and the TLS options of rediss"}},
      [](Url url) { return ZooKeeperOptionsOf(url).status(); }};
#ifdef TRIVET_HAS_ZOOKEEPER
  row.open_locks = [](Url url, Executor*) {
    return ZooKeeperLockBackend::Open(*ZooKeeperOptionsOf(url));
  };
#endif
  return row;
}

Store MysqlRow() {
  Store row = {
      {{"mysql", "//[USER:PASSWORD@]HOST[:PORT][,...]/DATABASE   also MariaDB"},
       {"mysqls", "//...[?ca=FILE][&cert=FILE&key=FILE]   mysql with TLS"}},
      [](Url url) { return MysqlOptionsOf(url).status(); }};
#ifdef TRIVET_HAS_MYSQL
  row.open_locks = [](Url url, Executor*) {
    return MysqlLockBackend::Open(*MysqlOptionsOf(url));
  };
  row.open_registers = [](Url url) {
    return MysqlVersionedStore::Open(*MysqlOptionsOf(url));
  };
#ifdef TRIVET_HAS_TXN
  row.open_databases = [](Url url) {
    return TakeMysqlInventory(*MysqlOptionsOf(url));
  };
#endif
#endif
  row.txn_syntax = "mysql://...";
  return row;
}

Store KubernetesRow() {
  Store row = {
      {{"kubernetes",
        "[///NAMESPACE]   in a pod; outside one:\n"
        "    //HOST:PORT/NAMESPACE?ca=FILE&token_file=FILE"},
       {"kubernetes+http", "//HOST:PORT/NAMESPACE   through kubectl proxy"}},
      [](Url url) { return KubernetesOptionsOf(url).status(); }};
#ifdef TRIVET_HAS_KUBERNETES
  row.open_locks = [](Url url, Executor* executor) {
    return KubernetesLockBackend::Open(*KubernetesOptionsOf(url), executor);
  };
  row.open_registers = [](Url url) {
    return KubernetesVersionedStore::Open(*KubernetesOptionsOf(url));
  };
#endif
  return row;
}

Store S3Row() {
  Store row = {{{"s3",
                 "//[KEY:SECRET@]BUCKET[/PREFIX][?region=NAME][&endpoint=URL]\n"
                 "    [&credentials_file=FILE][&profile=NAME][&ca=FILE]"}},
               [](Url url) { return S3OptionsOf(url).status(); }};
#ifdef TRIVET_HAS_S3
  row.open_locks = [](Url url, Executor* executor) {
    return S3LockBackend::Open(*S3OptionsOf(url), executor);
  };
  row.open_registers = [](Url url) {
    return S3VersionedStore::Open(*S3OptionsOf(url));
  };
#endif
  return row;
}

Store MemoryRow() {
  return {{{"memory", "   for one process"}},
          CheckIsBare,
          [](Url, Executor* executor) {
            return std::make_unique<MemoryLockBackend>(executor);
          }};
}

Store Optional(Store row, const std::string& option,
               const std::string& packages) {
  if (row.open_locks) return row;
  if (!packages.empty())
    row.how_to_build =
        "install its client library (Debian: " + packages + "), and ";
  row.how_to_build += "build trivet with -DTRIVET_WITH_" + option + "=ON";
  return row;
}

}  // namespace

const std::vector<Store>& BuiltInStores() {
  static const auto* const rows = new std::vector<Store>{
      Optional(SqliteRow(), "SQLITE", "libsqlite3-dev"),
      Optional(RedisRow(), "REDIS", "libhiredis-dev"),
      Optional(EtcdRow(), "ETCD",
               "libgrpc++-dev libprotobuf-dev protobuf-compiler-grpc"),
      Optional(PostgresRow(), "POSTGRES", "libpq-dev"),
      Optional(ZooKeeperRow(), "ZOOKEEPER", ""),
      Optional(MysqlRow(), "MYSQL", "libmariadb-dev"),
      Optional(KubernetesRow(), "KUBERNETES",
               "libcurl4-openssl-dev libssl-dev nlohmann-json3-dev"),
      Optional(S3Row(), "S3", "libcurl4-openssl-dev libssl-dev"),
      MemoryRow(),
      FileRow()};
  return *rows;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
