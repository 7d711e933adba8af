// SPDX-License-Identifier: Apache-2.0
//
// One node of a key-value server on libuv and RocksDB. The ring places the
// keys, each change is a two-phase commit, and a periodic job runs under a
// lock. README.md has the commands.

#include <rocksdb/db.h>
#include <rocksdb/status.h>
#include <uv.h>

#include <csignal>
#include <cstddef>
#include <cstdint>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "glue.h"
#include "network.h"
#include "trivet/embed.h"
#include "trivet/host/executor.h"
#include "trivet/ring.h"

namespace {

using ::trivet::embed::Host;
using ::trivet::embed::Rows;

constexpr absl::Duration kTimeout = absl::Seconds(10);

// A branch is a list of "KEY = VALUE" and "KEY + NUMBER".
absl::StatusOr<std::string> RunBranch(Rows& rows, const std::string& work) {
  std::istringstream words(work);
  for (std::string key, verb, value; words >> key >> verb >> value;) {
    if (verb == "+") {
      int64_t sum = 0;
      if (!absl::SimpleAtoi(rows.Get(key).value_or("0"), &sum) ||
          __builtin_add_overflow(sum, std::stoll(value), &sum))
        return absl::FailedPreconditionError(key + " cannot take that sum");
      if (sum < 0) return absl::FailedPreconditionError(key + " lacks funds");
      value = std::to_string(sum);
    }
    rows.Put(key, value);
  }
  return "";
}

class Server {
 public:
  Server(std::string name, const trivet::HashRing& ring,
         std::unique_ptr<Host> host)
      : name_(std::move(name)), ring_(ring), host_(std::move(host)) {}

  void Serve(const Connection::Ptr& client, const std::string& line) {
    std::vector<std::string> words =
        absl::StrSplit(line, absl::ByAnyChar(" \t\r\v\f"), absl::SkipEmpty());
    const auto is = [&](const char* verb, size_t size) {
      return words.size() == size && words[0] == verb;
    };
    const auto reply = [client](const Host::Results& results) {
      client->Write(results.status().ToString());
    };
    int64_t amount = 0;
    if (is("get", 2)) {
      Get(client, words[1]);
    } else if (is("set", 4)) {
      Change(words[1], {{words[2], "= " + words[3]}}, reply);
    } else if (is("move", 5) && absl::SimpleAtoi(words[4], &amount) &&
               amount > 0) {
      Change(words[1],
             {{words[2], absl::StrCat("+ ", -amount)},
              {words[3], absl::StrCat("+ ", amount)}},
             reply);
    } else if (is("status", 1)) {
      const trivet::embed::HostStatus status = host_->Status();
      client->Write(
          absl::StrCat(status.health.ToString(), " syncs ", status.syncs));
    } else {
      client->Write(
          "INVALID_ARGUMENT: use get KEY, set ID KEY VALUE, move ID FROM TO "
          "AMOUNT, or status");
    }
  }

  // The lock lets one node work at a time. The request key makes each second
  // count at most once, even if a holder is paused beyond its lease. That needs
  // all holders to send the branch to the same node, the owner of "jobs".
  // [job]
  void RunJobEverySecond() {
    trivet::Executor* const loop = host_->executor();
    loop->PostAt(loop->Now() + absl::Seconds(1),
                 [this] { RunJobEverySecond(); });
    host_->locks()->LockAsync(
        "job", absl::Seconds(1), [this](absl::StatusOr<trivet::Lease> lease) {
          if (!lease.ok()) return;
          // The callback owns the lease, and so releases it.
          Change(absl::StrCat("job ", absl::ToUnixSeconds(absl::Now())),
                 {{"jobs", "+ 1"}},
                 [held = *std::move(lease)](const Host::Results&) {});
        });
  }
  // [/job]

  void Stop() {
    host_->StopAsync(absl::Seconds(5), [](const absl::Status& status) {
      if (!status.ok()) std::cerr << status << "\n";
      uv_stop(uv_default_loop());
    });
  }

 private:
  std::string OwnerOf(const std::string& key) const {
    return ring_.Lookup(key).id;
  }

  void Get(const Connection::Ptr& client, const std::string& key) {
    if (OwnerOf(key) != name_) return client->Write("MOVED " + OwnerOf(key));
    host_->TransactAsync(
        [row = key](Rows& rows) -> std::string {
          const std::optional<std::string> value = rows.Get(row);
          return value ? "OK " + *value : "NOT_FOUND";
        },
        kTimeout,
        [client](const absl::StatusOr<std::string>& line) {
          client->Write(line.value_or(line.status().ToString()));
        });
  }

  // Each node gets one branch, with the changes of all of its keys.
  void Change(const std::string& id,
              const std::vector<std::pair<std::string, std::string>>& changes,
              Host::Done<Host::Results> done) {
    std::map<std::string, std::string> works;
    for (const auto& [key, change] : changes)
      absl::StrAppend(&works[OwnerOf(key)], key, " ", change, " ");
    std::vector<trivet::Branch> branches;
    branches.reserve(works.size());
    for (const auto& [node, work] : works) branches.push_back({node, work});
    host_->RunOnceAsync(id, std::move(branches), kTimeout, std::move(done));
  }

  const std::string name_;
  const trivet::HashRing ring_;
  const std::unique_ptr<Host> host_;
};

int Fail(const std::string& why) {
  std::cerr << why << "\n";
  return 1;
}

bool ParsePort(const std::string& text, int* port) {
  return absl::SimpleAtoi(text, port) && *port > 0 && *port < 65536;
}

}  // namespace

int main(int argc, char** argv) {
  trivet::embed::HostOptions options;
  trivet::HashRing::Builder members;
  Peers peers;
  int port = 0;
  bool is_valid = argc > 4 && ParsePort(argv[3], &port);
  for (int i = 4; i < argc && is_valid; ++i) {
    const std::pair<std::string, std::string> node =
        absl::StrSplit(argv[i], '=');
    is_valid = ParsePort(node.second, &peers.ports[node.first]);
    members.Add(node.first);
    options.lock_nodes.push_back(node.first);
  }
  if (!is_valid || peers.ports.count(argv[1]) == 0)
    return Fail("usage: kv_server NAME FOLDER CLIENT_PORT NAME=PEER_PORT...");
  options.name = argv[1];
  options.work = RunBranch;
  options.locks.lease.ttl = absl::Seconds(3);
  const auto ring = members.Build();
  if (!ring.ok()) return Fail(ring.status().ToString());

  rocksdb::Options rocks;
  rocks.create_if_missing = true;
  rocksdb::DB* opened = nullptr;
  const rocksdb::Status status = rocksdb::DB::Open(rocks, argv[2], &opened);
  if (!status.ok()) return Fail(status.ToString());
  const std::unique_ptr<rocksdb::DB> db(opened);

  RocksStore store(db.get());
  uv_async_t wake_up;
  auto host = OpenHost(options, &store, &peers, &wake_up);
  if (!host.ok()) return Fail(host.status().ToString());
  Server server(options.name, *ring, *std::move(host));

  Listener clients;
  int error = clients.Listen(port, [&](const auto& client, const auto& line) {
    server.Serve(client, line);
  });
  if (error == 0) error = peers.Listen(options.name);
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
  server.RunJobEverySecond();
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}
