// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/backends/url_options.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "src/adapters/backends/backend_url.h"
#include "src/internal/quoted.h"
#include "src/io/endpoint.h"
#include "trivet/adapters/backends/register_store.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/adapters/kubernetes/kubernetes_options.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/adapters/s3/s3_options.h"
#include "trivet/adapters/sqlite/sqlite_options.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Reads a URL's options one by one, and keeps the first error. Finish also
// reports an error for an option that was never read.
class UrlReader {
 public:
  explicit UrlReader(const StoreUrl& url) : url_(url), unread_(url.options) {}

  template <typename... Parts>
  void FailIf(bool wrong, const Parts&... parts) {
    if (wrong) status_.Update(UrlError(absl::StrCat(parts...)));
  }

  // Each overload leaves `value` unchanged if the option is absent.
  void Read(const std::string& name, std::string* value) {
    if (unread_.erase(name) > 0) *value = url_.Option(name);
  }
  void Read(const std::string& name, bool* value) {
    const std::string text = Take(name);
    FailIf(!text.empty() && !absl::SimpleAtob(text, value), "has ", name, "=",
           Quoted(text), "; use true or false");
  }
  void Read(const std::string& name, absl::Duration* value) {
    const std::string text = Take(name);
    FailIf(!text.empty() && !absl::ParseDuration(text, value), "has the ", name,
           " ", Quoted(text),
           ", which is not a duration; add a unit: ms, s, m or h");
  }
  std::string Take(const std::string& name) {
    unread_.erase(name);
    return url_.Option(name);
  }

  // Accepts and ignores the option `name`, which belongs to another client
  // library. `values` lists the values that describe what trivet does anyway.
  // Any other value is an error, whose message ends with the explanation
  // `fact`.
  void Tolerate(const std::string& name, const std::vector<std::string>& values,
                const char* fact) {
    const std::string text = Take(name);
    FailIf(!text.empty() && std::count(values.begin(), values.end(),
                                       absl::AsciiStrToLower(text)) == 0,
           "has ", name, "=", Quoted(text), ", but ", fact);
  }

  // Refuses a URL such as "redis:///USER:PASSWORD@HOST", which has one slash
  // too many. The password is then parsed as part of the path, and error
  // messages that show the path would reveal it.
  void ForbidLoginInPath() {
    FailIf(url_.servers.empty() &&
               url_.path.find('@', url_.path.find(':')) != std::string::npos,
           "has a password in its path; write exactly two '/' before "
           "USER:PASSWORD@HOST");
  }

  void ParseNumber(const char* what, const std::string& text, int* value) {
    FailIf(!text.empty() && !absl::SimpleAtoi(text, value), "has the ", what,
           " ", Quoted(text), ", which is not a number");
  }

  template <typename Layout>
  void ReadLayout(Layout* layout) {
    std::string name = "trivet";
    Read("layout", &name);
    FailIf(name != "plain" && name != "trivet", "has the layout ", Quoted(name),
           "; use trivet or plain");
    if (name == "plain") *layout = Layout::kPlain;
  }

  template <typename Options>
  void ReadCredentials(bool tls, Options* options) {
    ForbidLoginInPath();
    options->log = url_.log;
    options->username = url_.user;
    options->password = url_.password;
    Read("password_file", &options->password_file);
    options->tls = tls;
    Read("ca", &options->ca_file);
    Read("cert", &options->cert_file);
    Read("key", &options->key_file);
    FailIf(!tls && !(options->ca_file + options->cert_file).empty(),
           "has a certificate, but ", url_.scheme,
           " is plain text; the schemes with TLS are rediss, etcds, mysqls and "
           "zks");
  }

  template <typename Options>
  void ReadHttpOptions(Options* options) {
    ForbidLoginInPath();
    options->log = url_.log;
    Read("ca", &options->ca_file);
    Read("answer_timeout", &options->answer_timeout);
    Read("clock_skew", &options->clock_skew);
    Read("wait_for_server", &options->wait_for_server);
  }

  void ForbidServer() {
    FailIf(!(url_.servers + url_.user + url_.password).empty(),
           "has a server or user, which ", url_.scheme,
           " does not support; a path must be absolute, with three '/' after "
           "the ':'");
  }

  // Returns the servers, appending `port` to those that have none.
  std::vector<std::string> Servers(const char* port) const {
    std::vector<std::string> servers = absl::StrSplit(url_.servers, ',');
    for (std::string& server : servers) {
      if (!Endpoint::PortTextOf(server).has_value()) server += port;
    }
    return servers;
  }

  template <typename Options>
  absl::StatusOr<Options> Finish(Options options) {
    if (!unread_.empty()) {
      FailIf(true, "has ", OptionForMessage(url_, unread_.begin()->first),
             ", which ", url_.scheme, " does not support");
    }
    if (!status_.ok()) return status_;
    return options;
  }

 private:
  const StoreUrl& url_;
  std::map<std::string, std::string> unread_;
  absl::Status status_;
};

void ReadRedisServers(const StoreUrl& url, UrlReader& in,
                      RedisOptions* options) {
  std::string database(absl::StripPrefix(url.path, "/"));
  if (url.scheme == "redis+unix") {
    in.FailIf(!url.servers.empty(),
              "has a server; the socket's path needs three '/' after the ':'");
    in.FailIf(url.path.empty(), "names no socket");
    options->unix_socket = url.path;
    database = in.Take("database");
  } else if (absl::EndsWith(url.scheme, "+sentinel")) {
    options->sentinels = in.Servers(":26379");
    options->master_name = database.substr(0, database.find('/'));
    database.erase(0, options->master_name.size() + 1);
    in.FailIf(options->master_name.empty(), "names no master; use ", url.scheme,
              "://HOST:PORT/MASTER");
    in.Read("sentinel_username", &options->sentinel_username);
    in.Read("sentinel_password", &options->sentinel_password);
    in.Read("sentinel_password_file", &options->sentinel_password_file);
  } else if (absl::EndsWith(url.scheme, "+cluster")) {
    options->cluster_nodes = in.Servers(":6379");
  } else {
    in.FailIf(absl::StrContains(url.servers, ','), "has several servers; use ",
              url.scheme, "+sentinel or ", url.scheme, "+cluster");
    options->host = url.host;
    in.ParseNumber("port", url.port, &options->port);
  }
  in.ParseNumber("database", database, &options->database);
}

// Accepts the options of redis-py, go-redis, Lettuce and StackExchange.Redis
// that match what trivet does.
void TolerateOtherRedisOptions(bool tls, UrlReader& in) {
  constexpr char kVerifies[] =
      "trivet always verifies the certificate; set ca=FILE for a private CA, "
      "or server_name";
  in.Tolerate("ssl", {tls ? "true" : "false"},
              "the scheme decides: rediss has TLS, and redis has not");
  in.Tolerate("protocol", {"2"}, "trivet uses protocol 2");
  in.Tolerate("abortConnect", {"false"}, "trivet always reconnects");
  in.Tolerate("socket_keepalive", {"true"}, "trivet always sends keep-alives");
  // The options below ask for a check of the server's certificate. Without TLS
  // no certificate is checked, so leave these options unread. Finish then
  // reports them as unsupported.
  if (!tls) return;
  in.Tolerate("ssl_cert_reqs", {"required", "cert_required"}, kVerifies);
  in.Tolerate("ssl_check_hostname", {"true"}, kVerifies);
  in.Tolerate("skip_verify", {"false"}, kVerifies);
  in.Tolerate("verifyPeer", {"full", "true"}, kVerifies);
}

}  // namespace

absl::Status CheckOptionNames(const StoreUrl& url,
                              const std::vector<std::string>& names) {
  UrlReader in(url);
  for (const std::string& name : names) in.Take(name);
  return in.Finish(true).status();
}

absl::Status CheckIsBare(const StoreUrl& url) {
  UrlReader in(url);
  in.ForbidServer();
  in.FailIf(!url.path.empty(), "has a path, which ", url.scheme,
            " does not support");
  return in.Finish(true).status();
}

absl::Status CheckIsFolder(const StoreUrl& url) {
  UrlReader in(url);
  in.FailIf(
      url.path.empty() || absl::StrContains(url.path, '\0') ||
          !(url.servers + url.user).empty(),
      "must be file:///FOLDER, with three slashes before an absolute path");
  return in.Finish(true).status();
}

absl::StatusOr<SqliteOptions> SqliteOptionsOf(const StoreUrl& url) {
  UrlReader in(url);
  SqliteOptions options;
  in.ForbidServer();
  in.FailIf(url.path.empty(), "names no file");
  in.Read("strict", &options.strict);
  return in.Finish(options);
}

absl::StatusOr<RedisOptions> RedisOptionsOf(const StoreUrl& url) {
  UrlReader in(url);
  RedisOptions options;
  in.ReadCredentials(absl::StartsWith(url.scheme, "rediss"), &options);
  if (url.password.empty()) in.Read("password", &options.password);
  ReadRedisServers(url, in, &options);
  TolerateOtherRedisOptions(options.tls, in);
  in.ParseNumber("min_replicas", in.Take("min_replicas"),
                 &options.min_replicas);
  in.Read("server_name", &options.server_name);
  in.Read("strict", &options.strict);
  in.Read("answer_timeout", &options.answer_timeout);
  in.Read("fence_retention", &options.fence_retention);
  in.Read("prefix", &options.prefix);
  in.ReadLayout(&options.layout);
  return in.Finish(options);
}

absl::StatusOr<EtcdOptions> EtcdOptionsOf(const StoreUrl& url) {
  UrlReader in(url);
  EtcdOptions options;
  in.FailIf(url.path.size() > 1,
            "has a path, which etcd does not support; use ?prefix=");
  options.endpoints = in.Servers(":2379");
  in.ReadCredentials(url.scheme == "etcds" || url.scheme == "https", &options);
  in.Read("answer_timeout", &options.answer_timeout);
  in.Read("prefix", &options.prefix);
  in.ReadLayout(&options.layout);
  return in.Finish(options);
}

absl::StatusOr<ZooKeeperOptions> ZooKeeperOptionsOf(const StoreUrl& url) {
  UrlReader in(url);
  ZooKeeperOptions options;
  options.servers = in.Servers(":2181");
  if (url.path.size() > 1) options.base = url.path;
  in.ReadCredentials(url.scheme == "zks", &options);
  in.Read("server_name", &options.server_name);
  in.Read("session_timeout", &options.session_timeout);
  in.ReadLayout(&options.layout);
  in.FailIf(!in.Take("answer_timeout").empty(),
            "has an answer_timeout; for ZooKeeper that is a sixth of "
            "session_timeout, so set that");
  return in.Finish(options);
}

absl::StatusOr<MysqlOptions> MysqlOptionsOf(const StoreUrl& url) {
  UrlReader in(url);
  MysqlOptions options;
  in.ReadCredentials(url.scheme == "mysqls", &options);
  const std::string socket = in.Take("socket");
  in.FailIf(socket.empty() == url.servers.empty(),
            "needs either a server or ?socket=PATH");
  options.endpoints =
      socket.empty() ? in.Servers(":3306") : std::vector{socket};
  options.database = std::string(absl::StripPrefix(url.path, "/"));
  in.FailIf(options.database.empty(), "names no database; use ", url.scheme,
            "://USER:PASSWORD@HOST/DATABASE");
  for (const char* const name : {"ssl-mode", "sslmode", "sslMode", "tls"}) {
    if (options.tls && absl::AsciiStrToLower(in.Take(name)) == "verify_ca") {
      options.verify_host_name = false;
      continue;
    }
    in.Tolerate(
        name, {options.tls ? "verify_identity" : "disabled"},
        "the scheme decides: mysqls has TLS and verifies the "
        "certificate, with VERIFY_CA only its authority, and mysql has no TLS");
  }
  in.Tolerate("charset", {"utf8mb4"}, "trivet's connections use utf8mb4");
  in.Read("answer_timeout", &options.answer_timeout);
  in.Read("wait_for_server", &options.wait_for_server);
  in.Read("create_lease_table", &options.create_lease_table);
  return in.Finish(options);
}

absl::StatusOr<KubernetesOptions> KubernetesOptionsOf(const StoreUrl& url) {
  UrlReader in(url);
  KubernetesOptions options;
  in.ReadHttpOptions(&options);
  const bool is_plain = url.scheme == "kubernetes+http";
  in.FailIf(!(url.user + url.password).empty(),
            "has a user or password, which kubernetes does not support; use "
            "?token_file=FILE");
  in.FailIf(is_plain && url.servers.empty(),
            "names no server; use kubernetes+http://127.0.0.1:8001/NAMESPACE");
  options.name_space = std::string(absl::StripPrefix(url.path, "/"));
  if (!url.servers.empty()) {
    options.server = (is_plain ? "http://" : "https://") + url.servers;
    in.FailIf(options.name_space.empty(),
              "names a server but no namespace; use kubernetes://HOST:PORT/"
              "NAMESPACE, or in a pod kubernetes:///NAMESPACE");
  }
  in.Read("service_account_dir", &options.service_account_dir);
  in.Read("token_file", &options.token_file);
  in.Read("cert", &options.cert_file);
  in.Read("key", &options.key_file);
  in.Read("prefix", &options.prefix);
  return in.Finish(options);
}

absl::StatusOr<S3Options> S3OptionsOf(const StoreUrl& url) {
  UrlReader in(url);
  S3Options options;
  in.ReadHttpOptions(&options);
  in.FailIf(url.host.empty() || !url.port.empty(),
            "must name a bucket after '//'; use "
            "s3://BUCKET/PREFIX?endpoint=https://HOST:PORT");
  options.bucket = url.host;
  options.prefix = std::string(absl::StripPrefix(url.path, "/"));
  options.credentials = {url.user, url.password};
  in.Read("region", &options.region);
  in.Read("endpoint", &options.endpoint);
  in.Read("credentials_file", &options.credentials_file);
  in.Read("profile", &options.profile);
  in.Read("server_side_encryption", &options.server_side_encryption);
  in.Read("kms_key_id", &options.kms_key_id);
  in.Read("use_profile_endpoint", &options.use_profile_endpoint);
  return in.Finish(options);
}

// Passes the URL's parts to libpq as keywords, not as a URI. libpq's URI parser
// would misread some URLs that trivet accepts, such as a URL with an unescaped
// '@' in the password.
absl::StatusOr<PostgresOptions> PostgresOptionsOf(
    const StoreUrl& url, bool (*is_keyword)(const std::string&)) {
  UrlReader in(url);
  PostgresOptions options;
  options.log = url.log;
  in.ForbidLoginInPath();
  const auto add = [&](const std::string& keyword, const std::string& value) {
    if (value.empty()) return;
    absl::StrAppend(&options.connection, keyword, "='",
                    absl::StrReplaceAll(value, {{"\\", "\\\\"}, {"'", "\\'"}}),
                    "' ");
  };
  std::vector<std::string> hosts;
  std::vector<std::string> ports;
  for (const std::string& server : in.Servers("")) {
    const absl::StatusOr<StoreUrl> one =
        ParseBackendUrl("postgres://" + server);
    if (!one.ok()) return one.status();
    hosts.push_back(one->host);
    ports.push_back(one->port);
  }
  add("host", absl::StrJoin(hosts, ","));
  add("port", absl::StrJoin(ports, ","));
  add("user", url.user);
  add("password", url.password);
  add("dbname", std::string(absl::StripPrefix(url.path, "/")));
  // ssl=true is JDBC's option, with which JDBC verifies the server's
  // certificate. libpq would read it as sslmode=require, which does not verify
  // the certificate. So pass sslmode=verify-full instead.
  if (url.Option("ssl") == "true") {
    in.Take("ssl");
    add("sslmode", "verify-full");
  }
  in.Tolerate("targetServerType", {"primary", "master"},
              "trivet always uses the primary");
  in.Tolerate("tcpKeepAlive", {"true"}, "trivet always sends keep-alives");
  in.Tolerate("pgbouncer", {"true", "false"}, "it must be true or false");
  in.Read("answer_timeout", &options.answer_timeout);
  in.Read("schema", &options.schema);
  in.Read("listen", &options.listen);
  in.Read("create_lease_table", &options.create_lease_table);
  in.Read("password_file", &options.password_file);
  int seconds = 0;
  in.ParseNumber("connect_timeout", url.Option("connect_timeout"), &seconds);
  for (const auto& [name, value] : url.options) {
    if (is_keyword(name)) add(name, in.Take(name));
  }
  return in.Finish(options);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
