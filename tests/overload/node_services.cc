// SPDX-License-Identifier: Apache-2.0

#include "tests/overload/node_services.h"

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tests/overload/service.h"
#include "trivet/host/transport.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/replicas/replicated_rows.h"
#include "trivet/ring/placement.h"
#include "trivet/testing/sim_host.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace overload {
namespace {

embed::Part WriteOf(const std::string& row) { return {row, "+" + row}; }
embed::Part ReadOf(const std::string& row) { return {row, "?" + row}; }

auto SenderOf(testing::SimHost* host) {
  return [host](const std::string& to, std::string bytes) {
    host->transport()->Send({std::string(host->name()), to, std::move(bytes)});
  };
}

class ClusterService : public Service {
 public:
  ClusterService(const Environment& env, Via via, NodeCall method,
                 std::vector<Keys> keys)
      : via_(via), method_(method), keys_(std::move(keys)), work_(env.work) {
    embed::NodeList list = {1, {}};
    for (int node = 0; node < kNodes; ++node) {
      Open(env, node);
      list.nodes[NodeName(node)] = 1;
    }
    int members = 0;
    for (const auto& node : nodes_) {
      node->SetNodesAsync(list, absl::Minutes(1),
                          [&members](const absl::Status& status) {
                            Require(status);
                            ++members;
                          });
    }
    Require(
        env.sim->RunUntil([&] { return members == kNodes; }, absl::Minutes(2)));
    env.sim->RunFor(kSettleTime);
  }

  void Start(const Call& call) override {
    embed::Cluster& node = *nodes_[NodeOf(call.client)];
    const auto done = [call](const auto& result) { call.End(result.status()); };
    const std::string row = RowOn(0, call);
    if (method_ == NodeCall::kRead)
      return node.ReadAsync(ReadOf(row), call.timeout, done);
    if (method_ == NodeCall::kTransact) {
      const auto work = [this, row](embed::Rows& rows) {
        return handlers_[0](rows, WriteOf(row).work);
      };
      return node.TransactAsync(row, work, call.timeout, done);
    }
    std::vector<embed::Part> parts = {WriteOf(row)};
    if (keys_.size() > 1) parts.push_back(WriteOf(RowOn(1, call)));
    CommitOptions options;
    if (method_ == NodeCall::kWriteInLine && !call.is_bystander)
      options.line = "hot";
    node.CommitAsync(call.key, std::move(parts), call.timeout, done, options);
  }

  // The timeout of a local transaction limits only its wait for locked rows, so
  // it can also wait for the handlers of all other clients.
  absl::Duration WaitMax(absl::Duration timeout) const override {
    if (method_ != NodeCall::kTransact) return timeout;
    return timeout + kClientsMax * work_;
  }

 private:
  void Open(const Environment& env, int node) {
    testing::SimHost& host = env.AddHost(NodeName(node));
    handlers_[node] = env.HandlerOn(&host);
    embed::ClusterOptions options;
    options.host.name = NodeName(node);
    options.host.send = SenderOf(&host);
    options.host.work = handlers_[node];
    options.host.storage.event_log = env.log;
    options.groups = embed::GroupRule::WholeKey();
    auto& ring = options.ring.emplace();  // A small ring starts faster.
    ring.placement = Placement::kEven;
    ring.arc_bits = 10;
    nodes_[node] =
        Require(embed::Cluster::Open(host.key_value_store("rows"), options));
    host.OnReceive(NodeName(node), [this, node](const Envelope& envelope) {
      nodes_[node]->Deliver(envelope.payload);
    });
  }

  int NodeOf(int client) const {
    if (via_ == Via::kOwner) return 0;
    if (via_ == Via::kOtherNodes) return 1 + client % (kNodes - 1);
    return client % kNodes;
  }

  std::string RowOn(int owner, const Call& call) const {
    const std::string name = NameFor(keys_[static_cast<size_t>(owner)], call);
    for (int suffix = 0;; ++suffix) {
      std::string row = absl::StrCat(name, ".", suffix);
      if (nodes_[0]->OwnerOf(row) == NodeName(owner)) return row;
    }
  }

  const Via via_;
  const NodeCall method_;
  const std::vector<Keys> keys_;
  const absl::Duration work_;
  embed::RowWork handlers_[kNodes];
  std::unique_ptr<embed::Cluster> nodes_[kNodes];
};

class ReplicaService : public Service {
 public:
  ReplicaService(const Environment& env, NodeCall method, Keys keys)
      : method_(method), keys_(keys) {
    for (int node = 0; node < kNodes; ++node) Open(env, node);
    env.sim->RunFor(absl::Minutes(2));  // The shards find their replicas.
    for (const Process& process : processes_) Require(process.rows->Health());
  }

  void Start(const Call& call) override {
    embed::ReplicatedRows& rows = *processes_[call.client % kNodes].rows;
    const std::string row = NameFor(keys_, call);
    const auto done = [call](const auto& result) { call.End(result.status()); };
    if (method_ == NodeCall::kList)
      return rows.ListAsync("", call.timeout, done);
    if (method_ == NodeCall::kRead)
      return rows.ReadAsync(ReadOf(row), call.timeout, done);
    rows.CommitAsync(call.key, WriteOf(row), call.timeout, done);
  }

 private:
  struct Process {
    std::optional<CasLockBackend> locks;
    std::unique_ptr<embed::ReplicatedRows> rows;
  };

  void Open(const Environment& env, int node) {
    Process& process = processes_[node];
    testing::SimHost& host = env.AddHost(NodeName(node));
    embed::ReplicatedOptions options;
    options.name = NodeName(node);
    options.send = SenderOf(&host);
    options.work = env.HandlerOn(&host);
    options.groups = embed::GroupRule::WholeKey();
    options.shards.create_table = true;
    options.shards.shards = 32;
    options.shards.event_log = env.log;
    CasLockBackend& locks =
        process.locks.emplace(host.executor(), host.versioned_store());
    process.rows = Require(embed::ReplicatedRows::Open(
        host.executor(), host.versioned_store(), &locks,
        host.key_value_store("rows"), options));
    host.OnReceive(NodeName(node), [&process](const Envelope& envelope) {
      process.rows->Deliver(envelope.payload);
    });
  }

  const NodeCall method_;
  const Keys keys_;
  Process processes_[kNodes];
};

}  // namespace

std::unique_ptr<Service> NewClusterService(const Environment& env, Via via,
                                           NodeCall method,
                                           std::vector<Keys> keys) {
  return std::make_unique<ClusterService>(env, via, method, std::move(keys));
}

std::unique_ptr<Service> NewReplicaService(const Environment& env,
                                           NodeCall method, Keys keys) {
  return std::make_unique<ReplicaService>(env, method, keys);
}

}  // namespace overload
}  // namespace trivet
