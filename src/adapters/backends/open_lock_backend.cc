// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/backends/open_lock_backend.h"

#include <cstddef>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "src/adapters/backends/backend_url.h"
#include "src/internal/quoted.h"
#include "src/internal/strings.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_backend.h"

#ifdef TRIVET_HAS_ETCD
#include "trivet/adapters/etcd/etcd_lock_backend.h"
#include "trivet/adapters/etcd/etcd_options.h"
#endif
#ifdef TRIVET_HAS_POSTGRES
#include "absl/strings/str_replace.h"
#include "trivet/adapters/postgres/postgres_lock_backend.h"
#include "trivet/adapters/postgres/postgres_options.h"
#endif
#ifdef TRIVET_HAS_REDIS
#include "absl/strings/numbers.h"
#include "trivet/adapters/redis/redis_lock_backend.h"
#include "trivet/adapters/redis/redis_options.h"
#endif
#ifdef TRIVET_HAS_SQLITE
#include "trivet/adapters/sqlite/sqlite_lock_backend.h"
#include "trivet/adapters/sqlite/sqlite_options.h"
#endif
#ifdef TRIVET_HAS_ZOOKEEPER
#include "absl/time/time.h"
#include "trivet/adapters/zookeeper/zookeeper_lock_backend.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#endif

namespace trivet {
inline namespace v0_1 {
namespace {

using internal::BackendUrl;
using internal::Quoted;
using internal::Sv;
using internal::UrlError;
using Backend = absl::StatusOr<std::unique_ptr<LockBackend>>;

// Which parts a store's URL may have, besides a path and options.
enum class Has { kNoServer, kOneServer, kServers };

// Fails if `url` has a server or an option that the store does not support.
absl::Status CheckUrlParts(const BackendUrl& url, Has has,
                           std::initializer_list<std::string_view> options) {
  if (has == Has::kOneServer && absl::StrContains(url.servers, ',')) {
    return UrlError(
        absl::StrCat("has several servers; ", url.scheme, " takes one"));
  }
  if (has == Has::kNoServer &&
      !(url.host + url.port + url.user + url.password).empty()) {
    return UrlError(absl::StrCat(
        "has a server or user, which ", url.scheme,
        " does not support; a path needs three '/' after the ':'"));
  }
  for (const auto& [name, value] : url.options) {
    bool known = false;
    for (const std::string_view option : options) known |= name == option;
    if (known) continue;
    return UrlError(absl::StrCat("has the option ", Quoted(name), ", which ",
                                 url.scheme, " does not support"));
  }
  return absl::OkStatus();
}

[[maybe_unused]] absl::Status NotBuilt(const BackendUrl& url) {
  return absl::UnimplementedError(absl::StrCat(
      "this trivet was built without an adapter for ", url.scheme));
}

[[maybe_unused]] absl::Status ReadStrict(const BackendUrl& url, bool* strict) {
  const std::string text = url.Option("strict");
  if (text.empty() || absl::SimpleAtob(text, strict)) return absl::OkStatus();
  return UrlError(
      absl::StrCat("has strict=", Quoted(text), "; use true or false"));
}

[[maybe_unused]] absl::Status ReadDuration(const BackendUrl& url,
                                           const char* option,
                                           absl::Duration* duration) {
  const std::string text = url.Option(option);
  if (text.empty() || absl::ParseDuration(text, duration)) {
    return absl::OkStatus();
  }
  return UrlError(
      absl::StrCat("has the ", option, " ", Quoted(text),
                   ", which is not a duration; add a unit: ms, s, m or h"));
}

Backend OpenSqlite(const BackendUrl& url, Executor*) {
  absl::Status status = CheckUrlParts(url, Has::kNoServer, {"strict"});
  if (status.ok() && url.path.empty()) status = UrlError("names no file");
  if (!status.ok()) return status;
#ifdef TRIVET_HAS_SQLITE
  SqliteOptions options;
  status = ReadStrict(url, &options.strict);
  if (!status.ok()) return status;
  return SqliteLockBackend::Open(url.path, options);
#else
  return NotBuilt(url);
#endif
}

#ifdef TRIVET_HAS_REDIS
absl::Status NumberInto(std::string_view what, const std::string& text,
                        int* number) {
  if (text.empty() || absl::SimpleAtoi(text, number)) return absl::OkStatus();
  return UrlError(absl::StrCat("has the ", Sv(what), " ", Quoted(text),
                               ", which is not a number"));
}
#endif

Backend OpenRedis(const BackendUrl& url, Executor*) {
  const bool is_unix = url.scheme == "redis+unix";
  absl::Status status =
      is_unix
          ? CheckUrlParts(url, Has::kNoServer,
                          {"database", "layout", "strict", "fence_retention"})
          : CheckUrlParts(url, Has::kOneServer,
                          {"layout", "strict", "fence_retention"});
  if (!status.ok()) return status;
#ifdef TRIVET_HAS_REDIS
  RedisOptions options;
  if (is_unix) {
    options.unix_socket = url.path;
    status.Update(
        NumberInto("database", url.Option("database"), &options.database));
    if (url.path.empty()) status.Update(UrlError("names no socket"));
  } else {
    options.host = url.host;
    options.username = url.user;
    options.password = url.password;
    status.Update(NumberInto("port", url.port, &options.port));
    if (url.path.size() > 1) {
      status.Update(
          NumberInto("database", url.path.substr(1), &options.database));
    }
  }
  status.Update(ReadStrict(url, &options.strict));
  status.Update(ReadDuration(url, "fence_retention", &options.fence_retention));
  const std::string layout = url.Option("layout");
  if (layout == "plain") {
    options.layout = RedisLayout::kPlain;
  } else if (!layout.empty() && layout != "trivet") {
    status.Update(UrlError(absl::StrCat("has the layout ", Quoted(layout),
                                        "; use trivet or plain")));
  }
  if (!status.ok()) return status;
  return RedisLockBackend::Open(options);
#else
  return NotBuilt(url);
#endif
}

// Returns the URL's servers, appending `port` to those that have none.
[[maybe_unused]] std::vector<std::string> ServersIn(const BackendUrl& url,
                                                    const char* port) {
  std::vector<std::string> servers = absl::StrSplit(url.servers, ',');
  for (std::string& server : servers) {
    const size_t colon = server.find_last_of(":]");
    if (colon == std::string::npos || server[colon] == ']') server += port;
  }
  return servers;
}

Backend OpenEtcd(const BackendUrl& url, Executor*) {
  absl::Status status =
      CheckUrlParts(url, Has::kServers, {"prefix", "ca", "cert", "key"});
  if (status.ok() && url.path.size() > 1) {
    status = UrlError("has a path, which etcd does not support; use ?prefix=");
  }
  if (!status.ok()) return status;
#ifdef TRIVET_HAS_ETCD
  EtcdOptions options;
  options.endpoints = ServersIn(url, ":2379");
  options.username = url.user;
  options.password = url.password;
  options.tls = url.scheme == "etcds";
  options.ca_file = url.Option("ca");
  options.cert_file = url.Option("cert");
  options.key_file = url.Option("key");
  options.prefix = url.Option("prefix");
  return EtcdLockBackend::Open(options);
#else
  return NotBuilt(url);
#endif
}

Backend OpenPostgres(const BackendUrl& url, Executor*) {
  absl::Status status = CheckUrlParts(
      url, Has::kOneServer, {"schema", "host", "sslmode", "sslrootcert"});
  if (status.ok() && url.path.size() < 2)
    status = UrlError("names no database");
  if (status.ok() && !url.host.empty() && url.options.count("host") > 0) {
    status = UrlError("has both a server and the option host; remove one");
  }
  if (!status.ok()) return status;
#ifdef TRIVET_HAS_POSTGRES
  PostgresOptions options;
  const auto add = [&options](const char* keyword, const std::string& value) {
    if (value.empty()) return;
    absl::StrAppend(&options.connection, keyword, "='",
                    absl::StrReplaceAll(value, {{"\\", "\\\\"}, {"'", "\\'"}}),
                    "' ");
  };
  add("host", url.host.empty() ? url.Option("host") : url.host);
  add("port", url.port);
  add("user", url.user);
  add("password", url.password);
  add("dbname", url.path.substr(1));
  add("sslmode", url.Option("sslmode"));
  add("sslrootcert", url.Option("sslrootcert"));
  if (url.options.count("schema") > 0) options.schema = url.Option("schema");
  return PostgresLockBackend::Open(options);
#else
  return NotBuilt(url);
#endif
}

Backend OpenZooKeeper(const BackendUrl& url, Executor*) {
  absl::Status status = CheckUrlParts(url, Has::kServers, {"session_timeout"});
  if (!status.ok()) return status;
#ifdef TRIVET_HAS_ZOOKEEPER
  ZooKeeperOptions options;
  options.servers = ServersIn(url, ":2181");
  options.username = url.user;
  options.password = url.password;
  if (url.path.size() > 1) options.base = url.path;
  status = ReadDuration(url, "session_timeout", &options.session_timeout);
  if (!status.ok()) return status;
  return ZooKeeperLockBackend::Open(options);
#else
  return NotBuilt(url);
#endif
}

Backend OpenMemory(const BackendUrl& url, Executor* executor) {
  absl::Status status = CheckUrlParts(url, Has::kNoServer, {});
  if (status.ok() && !url.path.empty()) {
    status = UrlError("has a path, which memory does not support");
  }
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
    {"redis+unix", OpenRedis,
     "///PATH[?database=N]   and the options of redis"},
    {"etcd", OpenEtcd,
     "//[USER:PASSWORD@]HOST[:PORT][,HOST[:PORT]...][?prefix=TEXT]"},
    {"etcds", OpenEtcd, "//...[?ca=FILE][&cert=FILE&key=FILE]   etcd with TLS"},
    {"postgres", OpenPostgres,
     "//[USER[:PASSWORD]@][HOST][:PORT]/DATABASE[?schema=NAME]\n"
     "    [&sslmode=MODE][&sslrootcert=FILE][&host=SOCKET-FOLDER]"},
    {"postgresql", OpenPostgres, nullptr},
    {"zk", OpenZooKeeper,
     "//[USER:PASSWORD@]HOST[:PORT][,HOST[:PORT]...][/BASE]\n"
     "    [?session_timeout=30s]   the ttl is at most half of this"},
    {"memory", OpenMemory, "   for one process"},
};

}  // namespace

std::string internal::BackendUrlHelp() {
  std::string help;
  for (const Scheme& scheme : kSchemes) {
    if (scheme.syntax == nullptr) continue;
    absl::StrAppend(&help, "  ", scheme.name, ":", scheme.syntax, "\n");
  }
  return help;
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

}  // namespace v0_1
}  // namespace trivet
