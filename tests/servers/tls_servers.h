// SPDX-License-Identifier: Apache-2.0
//
// Servers that require TLS and a client certificate, at kTestHost.

#ifndef TRIVET_TESTS_SERVERS_TLS_SERVERS_H_
#define TRIVET_TESTS_SERVERS_TLS_SERVERS_H_

#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/nemesis.h"
#include "tests/servers/redis_server.h"
#include "tests/servers/server_process.h"
#include "tests/servers/zookeeper_servers.h"
#include "tests/support/certificates.h"

namespace trivet {

inline std::vector<std::string> RedisTlsArguments(const Certificates& files,
                                                  int port) {
  return {"--tls-port",         absl::StrCat(port),
          "--tls-cert-file",    files.File("server.pem"),
          "--tls-key-file",     files.File("server.key"),
          "--tls-ca-cert-file", files.File("ca.pem")};
}

// Kill and Start make a server load the current certificates.
struct TlsRedis {
  void Kill() { server.Kill(); }
  void Start() { server.Start(); }
  std::vector<std::string> Arguments() const {
    std::vector<std::string> words = RedisTlsArguments(files, port);
    words.insert(words.end(),
                 {"--appendonly", "yes", "--appendfsync", "always"});
    return words;
  }

  Certificates files;
  int port = FreePort();
  RedisServer server{Arguments()};  // Its own port is plain text.
};

struct TlsZooKeeper {
  void Kill() { server.Kill(); }
  void Start() {
    WriteKeyStore();
    server.Start();
  }
  std::string WriteKeyStore() const {
    std::ofstream(files.File("store.pem"))
        << std::ifstream(files.File("server.key")).rdbuf()
        << std::ifstream(files.File("server.pem")).rdbuf();
    return files.File("store.pem");
  }

  Certificates files;
  int port = FreePort();
  ZooKeeperServers server{
      1,
      {"serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
       "secureClientPortAddress=127.0.0.1",
       absl::StrCat("secureClientPort=", port),
       "ssl.keyStore.location=" + WriteKeyStore(),
       "ssl.trustStore.location=" + files.File("ca.pem")}};
};

struct TlsEtcd {
  void Kill() { server.Kill(); }
  void Start() { server.Start(); }

  // etcd also connects to its own address.
  Certificates files{
      {{"server", "DNS:server.test,IP:127.0.0.1"}, {"client", "DNS:client"}}};
  EtcdServer server{1,
                    {"--cert-file", files.File("server.pem"), "--key-file",
                     files.File("server.key"), "--client-cert-auth",
                     "--trusted-ca-file", files.File("ca.pem")}};
  int port = server.ports()[0];
};

// The nemesis's faults for one of these servers.
template <typename Server>
std::vector<NemesisSubject::Fault> TlsFaults(Server* server) {
  const auto start = [server] { server->Start(); };
  return {{"the server is killed", [server] { server->Kill(); }, start},
          {"all certificates change", [server] { server->files.Rotate(); },
           [server] {
             server->Kill();
             server->Start();
           }}};
}

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_TLS_SERVERS_H_
