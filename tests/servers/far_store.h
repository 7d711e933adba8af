// SPDX-License-Identifier: Apache-2.0
//
// FarStore: any store's server, behind a proxy that delays its traffic.

#ifndef TRIVET_TESTS_SERVERS_FAR_STORE_H_
#define TRIVET_TESTS_SERVERS_FAR_STORE_H_

#include <array>
#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/kubernetes_server.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/redis_server.h"
#include "tests/servers/s3_server.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/servers/zookeeper_servers.h"

namespace trivet {

class FarStore {
 public:
  static constexpr std::array kNames = {
      "Redis", "Postgres", "Etcd", "ZooKeeper", "MariaDb", "Kubernetes", "S3"};

  FarStore(const std::string& name, std::chrono::milliseconds round_trip)
      : delay_(round_trip / 2), url_(StartStore(name)) {}

  const std::string& url() const { return url_; }

 private:
  template <typename Server, typename... Arguments>
  const Server& Start(Arguments... arguments) {
    server_ = std::make_shared<Server>(arguments...);
    return *static_cast<Server*>(server_.get());
  }

  int Far(int port) { return proxy_.emplace(port, delay_).port(); }

  template <typename Server>
  std::string FarUrl(const Server& server) {
    return server.Url(Far(server.port()));
  }

  std::string StartStore(const std::string& store) {
    if (store == "Redis")
      return absl::StrCat("redis://127.0.0.1:",
                          Far(Start<RedisServer>().port()));
    if (store == "Etcd")
      return absl::StrCat("etcd://127.0.0.1:",
                          Far(Start<EtcdServer>().ports()[0]));
    if (store == "ZooKeeper")
      return absl::StrCat("zk://127.0.0.1:",
                          Far(Start<ZooKeeperServers>().port()));
    if (store == "MariaDb") return FarUrl(Start<MysqlServer>());
    if (store == "Kubernetes") return FarUrl(Start<KubernetesServer>());
    if (store == "S3")
      return FarUrl(Start<S3Server>(S3Server::Product::kMinioWithTls));
    return absl::StrCat("postgres://postgres@127.0.0.1:",
                        Far(Start<PostgresServer>().port()), "/postgres");
  }

  const std::chrono::milliseconds delay_;
  std::shared_ptr<void> server_;
  std::optional<TcpProxy> proxy_;
  const std::string url_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_FAR_STORE_H_
