// SPDX-License-Identifier: Apache-2.0
//
// Replicated Redis servers for tests, on loopback: under Sentinel, or as a
// cluster.

#ifndef TRIVET_TESTS_ADAPTERS_REDIS_SERVERS_REDIS_GROUPS_H_
#define TRIVET_TESTS_ADAPTERS_REDIS_SERVERS_REDIS_GROUPS_H_

#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tests/servers/redis_server.h"
#include "tests/servers/server_process.h"
#include "tests/support/certificates.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/redis/redis_options.h"

namespace trivet {

class RedisGroup {
 public:
  struct Settings {
    // How soon a silent master is replaced. Long, so that a busy machine causes
    // no fail-over.
    absl::Duration down_after = absl::Seconds(30);
    bool tls = false;
  };

  virtual ~RedisGroup() = default;

  virtual RedisOptions options() const = 0;

  // Waits until a running server is the master for `lock`.
  virtual size_t MasterOf(const std::string& lock) const = 0;

  // Starts a killed master again, as a replica of its successor.
  virtual void Rejoin(size_t server) = 0;

  // Starts a planned fail-over of the master of `lock`, and returns that
  // master. FinishFailOver returns once it is a replica with all data.
  virtual size_t BeginFailOver(const std::string& lock) = 0;
  virtual void FinishFailOver(size_t old_master) = 0;

  // Of the servers and then the Sentinels, as clients use them.
  const std::vector<int>& ports() const { return ports_; }

  RedisServer& node(size_t i) { return *servers_[i]; }
  size_t size() const { return servers_.size(); }
  std::string Run(size_t server, const std::vector<std::string>& words) const;
  void Kill(size_t server);
  void Stop(size_t server);  // As for maintenance.
  bool IsMaster(size_t server) const {
    return Info(server, "role") == "master";
  }

  // Waits until each replica has all of its master's data.
  void AwaitReplication() const;

  // Disconnects the replicas for good, without making them ineligible.
  void StopReplication() const;

  // All servers, which keep their data and roles.
  void Kill();
  virtual void Start();

 protected:
  explicit RedisGroup(Settings settings) : settings_(settings) {}

  void AddServer(std::vector<std::string> arguments);
  void AddPort(int plain_port, int tls_port);
  void Restart(size_t server);
  RedisOptions BaseOptions() const;
  std::string Info(size_t server, const std::string& field) const;

  const Settings settings_;
  const std::unique_ptr<Certificates> files_ =
      settings_.tls ? std::make_unique<Certificates>() : nullptr;
  std::vector<std::unique_ptr<RedisServer>> servers_;
  std::vector<int> ports_;
  std::vector<int> plain_ports_;
  std::set<size_t> dead_;
};

// A master named "locks", one replica and three Sentinels with a password.
class RedisSentinels : public RedisGroup {
 public:
  explicit RedisSentinels(Settings settings = {});

  RedisOptions options() const override;
  size_t MasterOf(const std::string& lock) const override;
  void Rejoin(size_t server) override;
  size_t BeginFailOver(const std::string& lock) override;
  void FinishFailOver(size_t old_master) override;

  ServerProcess& sentinel(size_t i) { return *sentinels_[i]; }
  std::string AskSentinel(size_t i,
                          const std::vector<std::string>& words) const;

 private:
  const TempDir folder_;
  std::vector<std::unique_ptr<ServerProcess>> sentinels_;
};

// Three masters with a replica each. Clients know only server 0.
class RedisCluster : public RedisGroup {
 public:
  explicit RedisCluster(Settings settings = {});

  RedisOptions options() const override;
  size_t MasterOf(const std::string& lock) const override;
  void Rejoin(size_t server) override;
  size_t BeginFailOver(const std::string& lock) override;
  void FinishFailOver(size_t old_master) override;
  void Start() override;

  // The steps that move the slot of `lock` to another master.
  void BeginMove(const std::string& lock);
  void MoveKeys(size_t count);  // As in RedisKeys::Of.
  void FinishMove();

 private:
  std::string Id(size_t server) const {
    return Run(server, {"CLUSTER", "MYID"});
  }
  void AwaitAgreement() const;
  std::string Describe() const;  // Each server's view and log.

  std::string moving_;
  size_t from_ = 0;
  size_t to_ = 0;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_ADAPTERS_REDIS_SERVERS_REDIS_GROUPS_H_
