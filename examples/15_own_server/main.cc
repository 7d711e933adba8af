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
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "glue.h"
#include "hand_over.h"
#include "network.h"
#include "owners.h"
#include "routing.h"
#include "trivet/embed.h"
#include "trivet/host/executor.h"
#include "trivet/ring.h"

namespace {

using ::trivet::embed::Host;
using ::trivet::embed::Rows;

// A branch is a list of "KEY = VALUE" and "KEY + NUMBER". Its result has the
// new values.
absl::StatusOr<std::string> RunBranch(const Owners& owners, Rows& rows,
                                      const std::string& work) {
  if (work[0] == '\0') return RunMove(owners, rows, work);
  std::string result;
  std::istringstream words(work);
  for (std::string key, verb, value; words >> key >> verb >> value;) {
    if (absl::Status served = owners.Check(key); !served.ok()) return served;
    if (verb == "+") {
      int64_t sum = 0;
      if (!absl::SimpleAtoi(rows.Get(key).value_or("0"), &sum) ||
          __builtin_add_overflow(sum, std::stoll(value), &sum))
        return absl::FailedPreconditionError(key + " cannot take that sum");
      if (sum < 0) return absl::FailedPreconditionError(key + " lacks funds");
      value = std::to_string(sum);
    }
    rows.Put(key, value);
    absl::StrAppend(&result, " ", key, "=", value);
  }
  return result;
}

class Server {
 public:
  Server(std::unique_ptr<Host> host, RocksStore* store, Owners* owners)
      : owners_(owners),
        routing_(host.get(), owners),
        hand_over_(host.get(), store, owners, &routing_),
        host_(std::move(host)) {}

  void Serve(const Connection::Ptr& client, const std::string& line) {
    std::vector<std::string> words =
        absl::StrSplit(line, absl::ByAnyChar(" \t\r\v\f"), absl::SkipEmpty());
    const auto is = [&](const char* verb, size_t size) {
      return words.size() == size && words[0] == verb;
    };
    const auto reply = [client](const Host::Results& results) {
      client->Write(results.ok() ? "OK" + absl::StrJoin(*results, "")
                                 : results.status().ToString());
    };
    int64_t amount = 0;
    if (line.find_first_of("\0\xFF", 0, 2) != std::string::npos) {
      client->Write(
          "INVALID_ARGUMENT: the line has the byte 0 or 255; send UTF-8 text");
    } else if (is("get", 2)) {
      Get(client, words[1]);
    } else if (is("set", 4)) {
      Change(words[1], {{words[2], "= " + words[3]}}, reply);
    } else if (is("move", 5) && absl::SimpleAtoi(words[4], &amount) &&
               amount > 0) {
      Change(words[1],
             {{words[2], absl::StrCat("+ ", -amount)},
              {words[3], absl::StrCat("+ ", amount)}},
             reply);
    } else if (is("hand-over", 1)) {
      hand_over_.Run([client](const absl::Status& moved) {
        client->Write(moved.ToString());
      });
    } else if (is("status", 1)) {
      const trivet::embed::HostStatus status = host_->Status();
      client->Write(
          absl::StrCat(status.health.ToString(), " syncs ", status.syncs));
    } else {
      client->Write(
          "INVALID_ARGUMENT: use get KEY, set ID KEY VALUE, move ID FROM TO "
          "AMOUNT, hand-over, or status");
    }
  }

  // The lock lets one node work at a time. The request key makes each second
  // count at most once, even if a holder is paused beyond its lease.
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
                 [held = std::make_shared<trivet::Lease>(*std::move(lease))](
                     const Host::Results&) {});
        });
  }

  void Stop() {
    host_->StopAsync(absl::Seconds(5), [this](const absl::Status& status) {
      stopped_ = status;
      uv_stop(uv_default_loop());
    });
  }

  const absl::Status& stopped() const { return stopped_; }

 private:
  void Get(const Connection::Ptr& client, const std::string& key) {
    routing_.Move(key, [=](const absl::Status& moved) {
      if (!moved.ok() && moved.code() != kWrongNode)
        return client->Write(moved.ToString());
      const std::string owner =
          moved.ok() ? owners_->New(key) : owners_->Old(key);
      if (owner != owners_->self()) return client->Write("MOVED " + owner);
      host_->TransactAsync(
          [=](Rows& rows) -> std::string {
            if (!owners_->Check(key).ok()) return "MOVED " + owners_->New(key);
            const std::optional<std::string> value = rows.Get(key);
            return value ? "OK " + *value : "NOT_FOUND";
          },
          kTimeout,
          [client](const absl::StatusOr<std::string>& line) {
            client->Write(line.value_or(line.status().ToString()));
          });
    });
  }

  void Change(const std::string& id, Routing::Changes changes,
              const Routing::Done& done) {
    for (auto& [key, change] : changes)
      change = absl::StrCat(key, " ", change, " ");
    routing_.Run(id, changes, done);
  }

  const Owners* const owners_;
  Routing routing_;
  HandOver hand_over_;
  absl::Status stopped_;
  const std::unique_ptr<Host> host_;
};

// [retire]
absl::Status Retire(trivet::embed::KeyValueStore* store,
                    const std::string& self, const std::string& gone) {
  const auto host = trivet::embed::StoppedHost::Open(store, self);
  if (!host.ok()) return host.status();
  absl::Status status;
  while (status.ok())  // Until nothing is left to do.
    status = trivet::RetireParticipant((*host)->roles(), gone).status();
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}
// [/retire]

int Fail(const std::string& why) {
  std::cerr << why << "\n";
  return 1;
}

bool ParsePort(const std::string& text, int* port) {
  return absl::SimpleAtoi(text, port) && *port > 0 && *port < 65536;
}

struct Arguments {
  bool Parse(int argc, char** argv) {
    if (argc < 5) return false;
    if (std::string(argv[3]) == "retire") return argc == 5;
    for (int i = 4; i < argc; ++i) {
      absl::string_view word = argv[i];
      const bool joins = absl::ConsumePrefix(&word, "+");
      const bool leaves = absl::ConsumePrefix(&word, "-");
      const std::pair<std::string, std::string> node =
          absl::StrSplit(word, '=');
      if (!ParsePort(node.second, &peers.ports[node.first])) return false;
      if (node.first == argv[1]) stays = !leaves;
      if (!joins) members.Add(node.first);
      if (!leaves) next_members.Add(node.first);
    }
    return ParsePort(argv[3], &port) && peers.ports.count(argv[1]) > 0;
  }

  int port = 0;  // 0 for `retire`.
  bool stays = true;
  Peers peers;
  trivet::HashRing::Builder members;
  trivet::HashRing::Builder next_members;
};

}  // namespace

int main(int argc, char** argv) {
  Arguments given;
  if (!given.Parse(argc, argv)) {
    return Fail(
        "usage: kv_server NAME FOLDER CLIENT_PORT [+|-]NAME=PEER_PORT...\n"
        "       kv_server NAME FOLDER retire OTHER_NAME");
  }
  rocksdb::Options rocks;
  rocks.create_if_missing = given.port != 0;
  rocksdb::DB* opened = nullptr;
  const rocksdb::Status status = rocksdb::DB::Open(rocks, argv[2], &opened);
  if (!status.ok()) return Fail(status.ToString());
  const std::unique_ptr<rocksdb::DB> db(opened);
  RocksStore store(db.get());
  if (given.port == 0) {
    const absl::Status retired = Retire(&store, argv[1], argv[4]);
    return retired.ok() ? 0 : Fail(retired.ToString());
  }

  trivet::embed::HostOptions options;
  options.name = argv[1];
  options.locks.lease.ttl = absl::Seconds(3);
  options.lock_nodes = {"a", "b", "c"};  // They stay when the ring changes.
  Peers& peers = given.peers;
  for (const std::string& node : options.lock_nodes) {
    if (peers.ports.count(node) == 0)
      return Fail("node " + node + " stores locks; give its port too");
  }
  const auto ring = given.members.Build();
  if (!ring.ok()) return Fail(ring.status().ToString());
  const auto next = given.next_members.Build();
  if (!next.ok()) return Fail(next.status().ToString());
  Owners owners(options.name, *ring, *next);
  const absl::Status loaded = owners.Load(&store);
  if (!loaded.ok()) return Fail(loaded.ToString());
  options.work = [&owners](Rows& rows, const std::string& work) {
    return RunBranch(owners, rows, work);
  };

  uv_async_t wake_up;
  auto host = OpenHost(options, &store, &peers, &wake_up);
  if (!host.ok()) return Fail(host.status().ToString());
  Server server(*std::move(host), &store, &owners);

  Listener clients;
  int error =
      clients.Listen(given.port, [&](const auto& client, const auto& line) {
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
  if (given.stays) server.RunJobEverySecond();
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
  if (server.stopped().ok()) return 0;
  std::cerr << server.stopped() << "\n";
  return absl::IsDeadlineExceeded(server.stopped()) ? 2 : 1;
}
