// SPDX-License-Identifier: Apache-2.0

#include "tests/adapters/redis/servers/redis_groups.h"

#include <cstddef>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "gtest/gtest.h"
#include "src/adapters/redis/redis_keys.h"
#include "tests/adapters/redis/servers/redis_test_support.h"
#include "tests/servers/fake_dns.h"
#include "tests/servers/redis_server.h"
#include "tests/servers/server_process.h"
#include "tests/servers/tls_servers.h"
#include "tests/support/certificates.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/redis/redis_options.h"

namespace trivet {
namespace {

std::string Local(int port) { return absl::StrCat("127.0.0.1:", port); }

size_t Count(const std::string& text, const char* part) {
  return std::vector<std::string>(absl::StrSplit(text, part)).size() - 1;
}

void AddTls(const Certificates* files, int port,
            std::vector<std::string>* words) {
  if (files == nullptr) return;
  const std::vector<std::string> tls = RedisTlsArguments(*files, port);
  words->insert(words->end(), tls.begin(), tls.end());
  words->insert(words->end(),
                {"--tls-replication", "yes", "--tls-cluster", "yes"});
}

}  // namespace

void RedisGroup::AddServer(std::vector<std::string> arguments) {
  const int tls_port = FreePort();
  AddTls(files_.get(), tls_port, &arguments);
  // Only processes are killed, so the log needs no sync.
  arguments.insert(arguments.end(), {"--appendonly", "yes", "--appendfsync",
                                     "no", "--repl-diskless-sync-delay", "0"});
  servers_.push_back(std::make_unique<RedisServer>(arguments));
  AddPort(servers_.back()->port(), tls_port);
}

void RedisGroup::AddPort(int plain_port, int tls_port) {
  plain_ports_.push_back(plain_port);
  ports_.push_back(settings_.tls ? tls_port : plain_port);
}

RedisOptions RedisGroup::BaseOptions() const {
  if (!settings_.tls) return {};
  RedisOptions options;
  options.server_name = kTestHost;
  return files_->AddTo(options);
}

std::string RedisGroup::Run(size_t server,
                            const std::vector<std::string>& words) const {
  if (dead_.count(server) > 0) return "dead";
  return Connection(plain_ports_[server]).Run(words);
}

std::string RedisGroup::Info(size_t server, const std::string& field) const {
  const std::vector<std::string> parts =
      absl::StrSplit(Run(server, {"INFO", "replication"}), "\n" + field + ":");
  return parts.size() < 2 ? "" : parts[1].substr(0, parts[1].find('\r'));
}

void RedisGroup::Kill(size_t server) {
  servers_[server]->Kill();
  dead_.insert(server);
}

void RedisGroup::Stop(size_t server) {
  servers_[server]->Stop();
  dead_.insert(server);
}

void RedisGroup::Restart(size_t server) {
  servers_[server]->Start();
  dead_.erase(server);
}

void RedisGroup::Kill() {
  for (size_t i = 0; i < servers_.size(); ++i) Kill(i);
}

void RedisGroup::Start() {
  for (size_t i = 0; i < servers_.size(); ++i) Restart(i);
}

void RedisGroup::AwaitReplication() const {
  Eventually([&] {
    size_t synced = 0;
    for (size_t i = 0; i < servers_.size(); ++i) {
      if (Info(i, "role") != "master") continue;
      Connection master(plain_ports_[i]);
      master.Run({"FUNCTION", "FLUSH"});  // A write without a key, for WAIT.
      if (master.Run({"WAIT", "1", "100"}) == "1") ++synced;
    }
    return 2 * synced == servers_.size();
  });
}

void RedisGroup::StopReplication() const {
  for (size_t i = 0; i < servers_.size(); ++i) {
    EXPECT_EQ(Run(i, {"CONFIG", "SET", "masterauth", "wrong"}), "OK");
    Run(i, {"CLIENT", "KILL", "TYPE", "master"});
  }
}

// --- Sentinel ----------------------------------------------------------------

RedisSentinels::RedisSentinels(Settings settings) : RedisGroup(settings) {
  AddServer({});
  AddServer({"--replicaof", "127.0.0.1", absl::StrCat(ports_[0])});
  AwaitReplication();
  for (int i = 0; i < 3; ++i) {
    AddPort(FreePort(), FreePort());
    const std::string file = folder_.Sub(absl::StrCat(i));
    std::ofstream(file)
        << "bind 127.0.0.1\nport " << plain_ports_.back()
        << "\nrequirepass watch\nsentinel monitor locks 127.0.0.1 " << ports_[0]
        << " 2\nsentinel failover-timeout locks 2000\n"
        << "sentinel down-after-milliseconds locks "
        << absl::ToInt64Milliseconds(settings.down_after) << "\n";
    std::vector<std::string> words = {RedisServer::Program(), file,
                                      "--sentinel"};
    AddTls(files_.get(), ports_.back(), &words);
    sentinels_.push_back(std::make_unique<ServerProcess>(words));
    EXPECT_TRUE(sentinels_.back()->Start("+monitor"))
        << sentinels_.back()->said();
  }
  for (size_t i = 0; i < sentinels_.size(); ++i) {
    Eventually([&] {
      return absl::StrContains(AskSentinel(i, {"INFO"}),
                               "slaves=1,sentinels=3");
    });
  }
}

std::string RedisSentinels::AskSentinel(
    size_t i, const std::vector<std::string>& words) const {
  Connection connection(plain_ports_[2 + i]);
  connection.Run({"AUTH", "watch"});
  return connection.Run(words);
}

RedisOptions RedisSentinels::options() const {
  RedisOptions options = BaseOptions();
  options.sentinels = {Local(ports_[2]), Local(ports_[3]), Local(ports_[4])};
  options.master_name = "locks";
  options.sentinel_password = "watch";
  return options;
}

size_t RedisSentinels::MasterOf(const std::string& /*lock*/) const {
  size_t server = 0;
  Eventually([&] {
    server = 1 - server;
    std::string views;
    for (size_t i = 0; i < 3; ++i)
      views += AskSentinel(i, {"INFO", "sentinel"});
    return Info(server, "role") == "master" &&
           Count(views, (Local(ports_[server]) + ",").c_str()) == 3;
  });
  return server;
}

// The Sentinels would demote it too, but only after several seconds.
void RedisSentinels::Rejoin(size_t server) {
  const int master = ports_[MasterOf("")];
  Restart(server);
  Run(server, {"REPLICAOF", "127.0.0.1", absl::StrCat(master)});
  AwaitReplication();
}

// Returns while both servers are masters.
size_t RedisSentinels::BeginFailOver(const std::string& lock) {
  const size_t master = MasterOf(lock);
  Eventually([&] {
    AskSentinel(0, {"SENTINEL", "FAILOVER", "locks"});  // Refused if too early.
    return IsMaster(1 - master);
  });
  return master;
}

void RedisSentinels::FinishFailOver(size_t old_master) {
  Eventually([&] { return MasterOf("") != old_master; });
  Run(old_master,
      {"REPLICAOF", "127.0.0.1", absl::StrCat(ports_[1 - old_master])});
  AwaitReplication();
}

// --- Cluster -----------------------------------------------------------------

RedisCluster::RedisCluster(Settings settings) : RedisGroup(settings) {
  std::vector<std::string> buses;
  for (size_t i = 0; i < 6; ++i) {
    buses.push_back(absl::StrCat(FreePort()));
    AddServer({"--cluster-enabled", "yes", "--cluster-port", buses[i],
               "--cluster-replica-validity-factor", "0",
               "--cluster-node-timeout",
               absl::StrCat(absl::ToInt64Milliseconds(settings.down_after))});
    Run(i, {"CLUSTER", "SET-CONFIG-EPOCH", absl::StrCat(i + 1)});
    if (i < 3) {
      Run(i, {"CLUSTER", "ADDSLOTSRANGE", absl::StrCat(i * 16384 / 3),
              absl::StrCat((i + 1) * 16384 / 3 - 1)});
    }
    for (size_t other = 0; other < i; ++other) {
      Run(i, {"CLUSTER", "MEET", "127.0.0.1", absl::StrCat(ports_[other]),
              buses[other]});
    }
  }
  for (size_t i = 3; i < 6; ++i) {
    Eventually([&] {
      return Run(i, {"CLUSTER", "REPLICATE", Id(i - 3)}) == "OK";
    });
  }
  AwaitReplication();
  AwaitAgreement();
}

// A server that knows a replica only from gossip shows "-" as its master, and
// neither starts nor votes for that replica's fail-over.
void RedisCluster::AwaitAgreement() const {
  for (size_t i = 0; i < 6; ++i) {
    Eventually([&] {
      const std::string nodes = Run(i, {"CLUSTER", "NODES"});
      return Count(nodes, "slave") == 3 && Count(nodes, "slave -") == 0 &&
             Count(nodes, "fail") == 0 &&
             absl::StrContains(Run(i, {"CLUSTER", "INFO"}), "state:ok");
    });
  }
}

std::string RedisCluster::Describe() const {
  std::string text;
  for (size_t i = 0; i < 6; ++i) {
    absl::StrAppend(&text, "server ", i, ":\n", Run(i, {"CLUSTER", "NODES"}),
                    servers_[i]->said());
  }
  return text;
}

RedisOptions RedisCluster::options() const {
  RedisOptions options = BaseOptions();
  options.cluster_nodes = {Local(ports_[0])};
  return options;
}

size_t RedisCluster::MasterOf(const std::string& lock) const {
  size_t master = 0;
  Eventually([&] {
    for (master = 0; master < 6; ++master) {
      if (Run(master, {"EXISTS", lock}).size() == 1) return true;  // No error.
    }
    return false;
  });
  return master % 6;
}

void RedisCluster::Rejoin(size_t server) {
  Restart(server);
  AwaitReplication();
  AwaitAgreement();
}

size_t RedisCluster::BeginFailOver(const std::string& lock) {
  const size_t master = MasterOf(lock);
  EXPECT_EQ(Run((master + 3) % 6, {"CLUSTER", "FAILOVER"}), "OK");
  return master;
}

void RedisCluster::FinishFailOver(size_t old_master) {
  ASSERT_TRUE(Eventually([&] { return !IsMaster(old_master); })) << Describe();
  AwaitReplication();
  AwaitAgreement();
}

void RedisCluster::Start() {
  RedisGroup::Start();
  AwaitAgreement();
}

void RedisCluster::BeginMove(const std::string& lock) {
  moving_ = lock;
  from_ = MasterOf(lock);
  to_ = (from_ + 1) % 3;
  if (Info(to_, "role") != "master") to_ += 3;
  const std::string slot = Run(from_, {"CLUSTER", "KEYSLOT", lock});
  EXPECT_EQ(Run(to_, {"CLUSTER", "SETSLOT", slot, "IMPORTING", Id(from_)}),
            "OK");
  EXPECT_EQ(Run(from_, {"CLUSTER", "SETSLOT", slot, "MIGRATING", Id(to_)}),
            "OK");
}

void RedisCluster::MoveKeys(size_t count) {
  std::vector<std::string> keys =
      internal::RedisKeys{false, true}.Of(moving_, 4);
  keys.resize(count);
  for (const std::string& key : keys) {
    const std::string reply = Run(
        from_,
        {"MIGRATE", "127.0.0.1", absl::StrCat(ports_[to_]), key, "0", "60000"});
    EXPECT_TRUE(reply == "OK" || reply == "NOKEY") << reply;
  }
}

void RedisCluster::FinishMove() {
  MoveKeys(4);
  const std::string slot = Run(from_, {"CLUSTER", "KEYSLOT", moving_});
  for (const size_t server : {to_, from_}) {
    EXPECT_EQ(Run(server, {"CLUSTER", "SETSLOT", slot, "NODE", Id(to_)}), "OK");
  }
}

}  // namespace trivet
