// SPDX-License-Identifier: Apache-2.0
//
// One node of a key-value server on libuv and RocksDB. A Cluster places the
// keys and commits each change, and a periodic job runs under a lock. README.md
// has the commands.

#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/status.h>
#include <rocksdb/table.h>
#include <uv.h>

#include <csignal>
#include <cstddef>
#include <cstdint>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "glue.h"
#include "network.h"
#include "nodes_file.h"
#include "trivet/cluster.h"
#include "trivet/host/executor.h"

namespace {

using ::trivet::embed::Cluster;
using ::trivet::embed::Part;

constexpr absl::Duration kTimeout = absl::Seconds(10);

// Each key is its own group.
Part PartFor(const std::string& key, const char* verb,
             const absl::AlphaNum& value = "") {
  return {key, absl::StrCat(key, " ", verb, " ", value, " ")};
}

// A fence is a row with the highest token that it has admitted.
absl::Status Admit(const std::string& highest, const std::string& token) {
  const auto seen = trivet::ParseFencingToken(highest);
  if (!seen.ok()) return absl::FailedPreconditionError(seen.status().message());
  return trivet::CheckFence(*seen, trivet::ParseFencingToken(token).value());
}

// The work is "KEY ?", "KEY = VALUE", "KEY + NUMBER" or "KEY admit TOKEN".
absl::StatusOr<std::string> RunPart(trivet::embed::Rows& rows,
                                    const std::string& work) {
  const std::vector<std::string> words = WordsOf(work);
  const std::string& key = words.at(0);
  if (words.at(1) == "?") {
    const std::optional<std::string> value = rows.Get(key);
    return value ? "OK " + *value : "NOT_FOUND";
  }
  std::string value = words.at(2);
  if (words[1] == "admit") {
    const absl::Status admitted = Admit(rows.Get(key).value_or(value), value);
    if (!admitted.ok()) return admitted;
  } else if (words[1] == "+") {
    int64_t sum = 0;
    if (!absl::SimpleAtoi(rows.Get(key).value_or("0"), &sum) ||
        __builtin_add_overflow(sum, std::stoll(value), &sum))
      return absl::FailedPreconditionError(key + " cannot take that sum");
    if (sum < 0) return absl::FailedPreconditionError(key + " lacks funds");
    value = std::to_string(sum);
  }
  rows.Put(key, value);
  return absl::StrCat(" ", key, "=", value);
}

class Server {
 public:
  Server(std::unique_ptr<Cluster> cluster, Peers* peers, std::string path)
      : peers_(peers), path_(std::move(path)), cluster_(std::move(cluster)) {}

  void Serve(const Connection::Ptr& client, const std::string& line) {
    const std::vector<std::string> words = WordsOf(line);
    const auto is = [&](const char* verb, size_t size) {
      return words.size() == size && words[0] == verb;
    };
    const auto reply = [client](const absl::Status& status) {
      client->Write(status.ToString());
    };
    int64_t amount = 0;
    if (is("get", 2)) {
      cluster_->ReadAsync(
          PartFor(words[1], "?"), kTimeout,
          [client](const Cluster::Result& answer) {
            client->Write(answer.value_or(answer.status().ToString()));
          });
    } else if (is("set", 4)) {
      Change(client, words[1], {PartFor(words[2], "=", words[3])});
    } else if (is("move", 5) && absl::SimpleAtoi(words[4], &amount) &&
               amount > 0) {
      Change(client, words[1],
             {PartFor(words[2], "+", -amount), PartFor(words[3], "+", amount)});
    } else if (is("owner", 2)) {
      client->Write("OK " + cluster_->OwnerOf(words[1]));
    } else if (is("nodes", 1)) {
      SetNodes(kTimeout, reply);
    } else if (words.size() > 1 && words[0] == "readmit") {
      cluster_->ReadmitAsync({words.begin() + 1, words.end()}, kTimeout, reply);
    } else if (is("status", 1)) {
      const trivet::embed::ClusterStatus status = cluster_->Status();
      client->Write(absl::StrCat(
          status.host.health.ToString(), " list ", status.list.number,
          " copied ", status.entries_copied, " waits (", status.waits_for,
          ") syncs ", status.host.syncs));
    } else {
      client->Write(
          "INVALID_ARGUMENT: use get KEY, set ID KEY VALUE, move ID FROM TO "
          "AMOUNT, owner KEY, nodes, readmit NAME..., or status");
    }
  }

  void SetNodes(absl::Duration timeout, Cluster::Done<absl::Status> done) {
    const auto file = NodesFile::Read(path_);
    if (!file.ok()) return std::move(done)(file.status());
    cluster_->SetNodesAsync(file->list, timeout, std::move(done));
  }

  void RunEverySecond(bool has_locks) {
    trivet::Executor* const loop = cluster_->executor();
    loop->PostAt(loop->Now() + absl::Seconds(1),
                 [this, has_locks] { RunEverySecond(has_locks); });
    if (const auto file = NodesFile::Read(path_); file.ok()) {
      for (const auto& [node, port] : file->ports) peers_->ports[node] = port;
    }
    if (has_locks && cluster_->Health().ok()) RunJob();
  }

  void Stop() {
    cluster_->StopAsync(absl::Seconds(5), [this](const absl::Status& status) {
      stopped_ = status;
      uv_stop(uv_default_loop());
    });
  }

  const absl::Status& stopped() const { return stopped_; }

 private:
  void Change(const Connection::Ptr& client, const std::string& id,
              const std::vector<Part>& parts) {
    cluster_->RunOnceAsync(
        id, parts, kTimeout, [client](const Cluster::Results& results) {
          client->Write(results.ok() ? "OK" + absl::StrJoin(*results, "")
                                     : results.status().ToString());
        });
  }

  // The lock lets one node work at a time. The fence refuses a holder that was
  // paused beyond its lease, and the request key makes each second count once.
  void RunJob() {
    cluster_->locks()->LockAsync(
        "job", absl::Seconds(1), [this](absl::StatusOr<trivet::Lease> lease) {
          if (!lease.ok()) return;
          const std::string token = ToString(lease->fencing_token());
          // The callback owns the lease, and so releases it.
          cluster_->RunOnceAsync(
              absl::StrCat("job ", absl::ToUnixSeconds(absl::Now())),
              {PartFor("jobs.fence", "admit", token), PartFor("jobs", "+", 1)},
              kTimeout, [held = *std::move(lease)](const Cluster::Results&) {});
        });
  }

  Peers* const peers_;
  const std::string path_;
  absl::Status stopped_;
  const std::unique_ptr<Cluster> cluster_;
};

int Fail(const std::string& why) {
  std::cerr << why << "\n";
  return 1;
}

}  // namespace

int main(int argc, char** argv) {
  int port = 0;
  if (argc != 5 || !ParsePort(argv[3], &port))
    return Fail("usage: kv_server NAME FOLDER CLIENT_PORT NODES_FILE");
  const auto file = NodesFile::Read(argv[4]);
  if (!file.ok()) return Fail(file.status().ToString());
  if (file->ports.count(argv[1]) == 0)
    return Fail(absl::StrCat(argv[4], " has no port for ", argv[1]));
  Peers peers;
  peers.ports = file->ports;

  rocksdb::Options rocks;
  rocks.create_if_missing = true;
  rocksdb::BlockBasedTableOptions table;  // Each request reads a missing key.
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  rocks.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  rocksdb::DB* opened = nullptr;
  const rocksdb::Status status = rocksdb::DB::Open(rocks, argv[2], &opened);
  if (!status.ok()) return Fail(status.ToString());
  const std::unique_ptr<rocksdb::DB> db(opened);
  RocksStore store(db.get());

  trivet::embed::ClusterOptions options;
  options.host.name = argv[1];
  options.host.work = RunPart;
  options.host.lock_nodes = file->lock_nodes;
  options.host.locks.require_fence = trivet::FenceStrength::kMonotonic;
  options.host.locks.lease.ttl = absl::Seconds(3);
  options.groups = trivet::embed::GroupRule::WholeKey();
  options.groups.local_prefixes = {
      "\xFFnodes"};  // A store of 0.10 has this row.
  uv_async_t wake_up;
  auto cluster = OpenNode(options, &store, &peers, &wake_up);
  if (!cluster.ok()) return Fail(cluster.status().ToString());
  Server server(*std::move(cluster), &peers, argv[4]);

  Listener clients;
  int error = clients.Listen(port, [&](const auto& client, const auto& line) {
    server.Serve(client, line);
  });
  if (error == 0) error = peers.Listen(options.host.name);
  if (error != 0) return Fail(absl::StrCat("listen: ", uv_strerror(error)));

  std::signal(SIGPIPE, SIG_IGN);
  uv_signal_t terminate;
  uv_signal_init(uv_default_loop(), &terminate);
  terminate.data = &server;
  uv_signal_start(
      &terminate,
      [](uv_signal_t* handle, int) {
        static_cast<Server*>(handle->data)->Stop();
      },
      SIGTERM);
  server.SetNodes(absl::InfiniteDuration(), [](const absl::Status& result) {
    if (!result.ok()) std::cerr << result << "\n";
  });
  server.RunEverySecond(/*has_locks=*/!file->lock_nodes.empty());
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
  if (server.stopped().ok()) return 0;
  std::cerr << server.stopped() << "\n";
  return absl::IsDeadlineExceeded(server.stopped()) ? 2 : 1;
}
