// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/backends/open_lock_backend.h"

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/facades/backends/backend_url.h"
#include "src/facades/backends/url_options.h"
#include "src/internal/quoted.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_backend.h"

#ifdef TRIVET_HAS_ETCD
#include "trivet/adapters/etcd/etcd_lock_backend.h"
#endif
#ifdef TRIVET_HAS_POSTGRES
#include "src/adapters/postgres/postgres_keywords.h"
#include "trivet/adapters/postgres/postgres_lock_backend.h"
#endif
#ifdef TRIVET_HAS_REDIS
#include "trivet/adapters/redis/redis_lock_backend.h"
#endif
#ifdef TRIVET_HAS_SQLITE
#include "trivet/adapters/sqlite/sqlite_lock_backend.h"
#endif
#ifdef TRIVET_HAS_ZOOKEEPER
#include "trivet/adapters/zookeeper/zookeeper_lock_backend.h"
#endif

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::BackendUrl;
using internal::Quoted;
using internal::UrlError;
using Backend = absl::StatusOr<std::unique_ptr<LockBackend>>;

[[maybe_unused]] absl::Status NotBuilt(const BackendUrl& url) {
  return absl::UnimplementedError(absl::StrCat(
      "this trivet was built without an adapter for ", url.scheme));
}

Backend OpenSqlite(const BackendUrl& url, Executor*) {
  const auto options = internal::SqliteOptionsOf(url);
  if (!options.ok()) return options.status();
#ifdef TRIVET_HAS_SQLITE
  return SqliteLockBackend::Open(url.path, *options);
#else
  return NotBuilt(url);
#endif
}

Backend OpenRedis(const BackendUrl& url, Executor*) {
  const auto options = internal::RedisOptionsOf(url);
  if (!options.ok()) return options.status();
#ifdef TRIVET_HAS_REDIS
  return RedisLockBackend::Open(*options);
#else
  return NotBuilt(url);
#endif
}

Backend OpenEtcd(const BackendUrl& url, Executor*) {
  const auto options = internal::EtcdOptionsOf(url);
  if (!options.ok()) return options.status();
#ifdef TRIVET_HAS_ETCD
  return EtcdLockBackend::Open(*options);
#else
  return NotBuilt(url);
#endif
}

Backend OpenZooKeeper(const BackendUrl& url, Executor*) {
  const auto options = internal::ZooKeeperOptionsOf(url);
  if (!options.ok()) return options.status();
#ifdef TRIVET_HAS_ZOOKEEPER
  return ZooKeeperLockBackend::Open(*options);
#else
  return NotBuilt(url);
#endif
}

Backend OpenPostgres(const BackendUrl& url, Executor*) {
#ifdef TRIVET_HAS_POSTGRES
  const auto options =
      internal::PostgresOptionsOf(url, internal::IsPostgresKeyword);
  if (!options.ok()) return options.status();
  return PostgresLockBackend::Open(*options);
#else
  return NotBuilt(url);
#endif
}

Backend OpenMemory(const BackendUrl& url, Executor* executor) {
  absl::Status status = internal::CheckIsBare(url);
  if (!status.ok()) return status;
  return std::make_unique<MemoryLockBackend>(executor);
}

// The stores. A new one needs a row here.
struct Scheme {
  const char* name;
  Backend (*open)(const BackendUrl&, Executor*);
  const char* syntax;  // What follows the colon; null for an alias.
};
constexpr Scheme kSchemes[] = {
    {"sqlite", OpenSqlite, "///PATH[?strict=true]   for one machine"},
    {"redis", OpenRedis,
     "//[USER:PASSWORD@]HOST[:PORT][/DATABASE][?layout=plain]\n"
     "    [&strict=true][&fence_retention=1h]"},
    {"rediss", OpenRedis,
     "//...[?ca=FILE][&cert=FILE&key=FILE][&server_name=NAME]   with TLS"},
    {"redis+unix", OpenRedis, "//[USER:PASSWORD@]/PATH[?database=N]"},
    {"redis+sentinel", OpenRedis,
     "//[USER:PASSWORD@]HOST[:PORT][,...]/MASTER[/DATABASE]\n"
     "    [?sentinel_password=TEXT]   rediss+sentinel: with TLS"},
    {"rediss+sentinel", OpenRedis, nullptr},
    {"redis+cluster", OpenRedis,
     "//[USER:PASSWORD@]HOST[:PORT][,...]   rediss+cluster: with TLS"},
    {"rediss+cluster", OpenRedis, nullptr},
    {"etcd", OpenEtcd,
     "//[USER:PASSWORD@]HOST[:PORT][,HOST[:PORT]...][?prefix=TEXT]"},
    {"etcds", OpenEtcd, "//...[?ca=FILE][&cert=FILE&key=FILE]   etcd with TLS"},
    {"https", OpenEtcd,
     "//HOST:PORT[,https://HOST:PORT...]   etcd's own endpoints"},
    {"http", OpenEtcd, nullptr},
    {"postgres", OpenPostgres,
     "//...[?schema=NAME]   any URL that libpq takes"},
    {"postgresql", OpenPostgres, nullptr},
    {"zk", OpenZooKeeper,
     "//[USER:PASSWORD@]HOST[:PORT][,HOST[:PORT]...][/BASE]\n"
     "    [?session_timeout=30s]   the ttl is at most half of this"},
    {"zks", OpenZooKeeper,
     "//...   zk with TLS, and the TLS options of rediss"},
    {"memory", OpenMemory, "   for one process"},
};

}  // namespace

std::string internal::BackendUrlHelp() {
  std::string help;
  for (const Scheme& scheme : kSchemes) {
    if (scheme.syntax == nullptr) continue;
    absl::StrAppend(&help, "  ", scheme.name, ":", scheme.syntax, "\n");
  }
  return help + "  Instead of a password: ?password_file=FILE\n";
}

Backend OpenLockBackend(std::string_view text, Executor* executor) {
  const absl::StatusOr<BackendUrl> url = internal::ParseBackendUrl(text);
  if (!url.ok()) return url.status();
  std::vector<std::string> names;
  for (const Scheme& scheme : kSchemes) {
    if (url->scheme == scheme.name) return scheme.open(*url, executor);
    if (scheme.syntax != nullptr) names.emplace_back(scheme.name);
  }
  return UrlError(absl::StrCat("names the unknown store ", Quoted(url->scheme),
                               "; use one of ", absl::StrJoin(names, ", ")));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
