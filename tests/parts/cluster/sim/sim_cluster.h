// SPDX-License-Identifier: Apache-2.0
//
// SimCluster: the nodes of an embed::Cluster in a Simulation, for directed
// tests and random histories. Each node has a one-letter name, so a string is a
// list of nodes.

#ifndef TRIVET_TESTS_PARTS_CLUSTER_SIM_SIM_CLUSTER_H_
#define TRIVET_TESTS_PARTS_CLUSTER_SIM_SIM_CLUSTER_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/network/frame.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/transport.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/ring/placement.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/history.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

// Each group is one row, which has a list of words. "+ROW WORD" appends a word,
// and "?ROW" only reads; both return the list. "!ROW" is always refused, and
// "%ROW WORD" is refused while the list has an odd number of words.
inline absl::StatusOr<std::string> RunListVerb(Rows& rows,
                                               const std::string& work) {
  const size_t space = work.find(' ');
  const std::string row = work.substr(1, space - 1);
  std::string list = rows.Get(row).value_or("");
  if (work[0] == '?') return list;
  const bool is_odd = std::count(list.begin(), list.end(), ' ') % 2 == 1;
  if (work[0] == '!' || (work[0] == '%' && is_odd))
    return absl::FailedPreconditionError("the handler refuses");
  list += work.substr(space);
  rows.Put(row, list);
  return list;
}

inline Part AppendTo(const std::string& row, const std::string& word) {
  return {row, absl::StrCat("+", row, " ", word)};
}

// The result of a call, which is nullopt until the call has ended.
template <typename T>
using Later = std::shared_ptr<std::optional<T>>;

class SimCluster {
 public:
  static constexpr absl::Duration kTimeout = absl::Seconds(30);

  explicit SimCluster(const testing::FaultOptions& faults = {},
                      const testing::HistoryOptions& history = {})
      : sim_(history, faults) {
    options.host.work = RunListVerb;
    options.host.storage.event_log = &log_;
    options.groups = GroupRule::WholeKey();
    HashRingOptions ring;
    ring.placement = Placement::kEven;
    ring.arc_bits = 10;  // A small ring is built sooner.
    options.ring = ring;
  }

  // The nodes end first, because their last callbacks may use the simulation.
  ~SimCluster() {
    for (const auto& [node, cluster] : nodes_) host(node).Crash();
  }

  testing::Simulation& sim() { return sim_; }

  // Runs `task` outside of all nodes.
  void After(absl::Duration delay, Executor::Task task) {
    outside_->PostAt(outside_->Now() + delay, std::move(task));
  }

  // --- Nodes ----------------------------------------------------------------

  // Use the host to crash or pause a node, or to cut its power.
  testing::SimHost& host(char node) { return *sim_.FindHost({&node, 1}); }
  KeyValueStore& store(char node) {
    return *host(node).key_value_store("rows");
  }
  bool Runs(char node) {
    return nodes_.count(node) > 0 && nodes_[node] != nullptr;
  }
  Cluster& operator[](char node) {
    TRIVET_INVARIANT(Runs(node), "REQUIRES: the node runs");
    return *nodes_[node];
  }

  // Starts each of `nodes` that is new or down.
  void Start(const std::string& nodes) {
    for (const char node : nodes) {
      if (nodes_.emplace(node, nullptr).second) {
        sim_.AddHost({node},
                     [this, node](testing::SimHost&) { return Boot(node); });
      } else {
        host(node).Restart();
      }
    }
  }

  // Destroys the Cluster while its store still works, and ends the process.
  void Close(char node) {
    nodes_[node] = nullptr;
    host(node).Crash();
  }

  KeyValueStore::Entries BackUp(char node) {
    return store(node).Scan("\1", "\xFF\xFF", SIZE_MAX).value();
  }

  // Restarts the node on `backup`. REQUIRES: the node runs, without faults.
  void Restore(char node, const KeyValueStore::Entries& backup) {
    nodes_[node] = nullptr;
    KeyValueStore::Writes writes;
    for (const auto& [key, value] : BackUp(node)) writes[key] = std::nullopt;
    for (const auto& [key, value] : backup) writes[key] = value;
    const absl::Status written = store(node).WriteAndSync(writes);
    TRIVET_INVARIANT(written.ok(), "REQUIRES: the store works");
    Close(node);
    Start({node});
  }

  static NodeList ListOf(uint64_t number, const std::string& nodes) {
    NodeList list = {number, {}};
    for (const char node : nodes) list.nodes[{node}] = 1;
    return list;
  }

  // Starts `nodes`, and waits until each of them has finished the change.
  absl::Status SetNodes(uint64_t number, const std::string& nodes) {
    Start(nodes);
    absl::Status status;
    for (const char node : nodes) {
      status.Update(Await(Begin<absl::Status>([&](auto done) {
        (*this)[node].SetNodesAsync(ListOf(number, nodes), kTimeout, done);
      })));
    }
    return status;
  }

  // Returns an unused group that `owner` owns now.
  std::string NewGroupOn(char owner) {
    while (true) {
      std::string group = absl::StrCat("g", ++groups_);
      if ((*this)[owner].OwnerOf(group)[0] == owner) return group;
    }
  }

  // Hands `frame` to its recipient at once, unless that node is down.
  void Deliver(const Frame& frame) {
    if (Runs(frame.to[0])) (*this)[frame.to[0]].Deliver(Seal(frame));
  }

  // --- Calls ----------------------------------------------------------------

  // Calls `start` with the callback for an asynchronous method.
  template <typename T, typename Call>
  static Later<T> Begin(Call start) {
    auto result = std::make_shared<std::optional<T>>();
    start([result](T value) { *result = std::move(value); });
    return result;
  }

  template <typename T>
  T Await(const Later<T>& result) {
    const absl::Status ended =
        sim_.RunUntil([&] { return result->has_value(); }, absl::Minutes(10));
    return result->value_or(absl::InternalError(ended.message()));
  }

  Later<Cluster::Results> BeginRequest(char via, const std::string& key,
                                       const std::vector<Part>& parts,
                                       absl::Duration timeout = kTimeout) {
    return Begin<Cluster::Results>([&](Cluster::Done<Cluster::Results> done) {
      (*this)[via].CommitAsync(key, parts, timeout, std::move(done));
    });
  }
  Cluster::Results Request(char via, const std::string& key,
                           const std::vector<Part>& parts,
                           absl::Duration timeout = kTimeout) {
    return Await(BeginRequest(via, key, parts, timeout));
  }
  Cluster::Result Read(char via, const std::string& row) {
    return Await(
        Begin<Cluster::Result>([&](Cluster::Done<Cluster::Result> done) {
          (*this)[via].ReadAsync({row, "?" + row}, kTimeout, std::move(done));
        }));
  }

  // Each start of a node copies `options`, and lets `configure` change the
  // copy.
  ClusterOptions options;
  std::function<void(char node, ClusterOptions&)> configure;

  // Sees each frame that a node sends, and returns true to drop the frame. To
  // hold or repeat a frame, keep a copy and pass it to Deliver later.
  std::function<bool(const Frame&)> drops;

  // The warnings and errors of all nodes, except those of an Open that fails.
  std::vector<LogEvent> events;

 private:
  std::shared_ptr<void> Boot(char node) {
    ClusterOptions own = options;
    own.host.name = {node};
    own.host.send = [this, node](const std::string& to, std::string bytes) {
      if (drops != nullptr && drops(Unseal<Frame>(bytes).value_or(Frame())))
        return;
      host(node).transport()->Send({{node}, to, std::move(bytes)});
    };
    if (configure != nullptr) configure(node, own);
    const size_t earlier_events = events.size();
    auto opened = Cluster::Open(&store(node), std::move(own));
    if (!opened.ok()) {
      events.resize(earlier_events);
      sim_.Note(opened.status().ToString());
      return nullptr;
    }
    nodes_[node] = *std::move(opened);
    host(node).OnReceive({node}, [this, node](const Envelope& envelope) {
      (*this)[node].Deliver(envelope.payload);
    });
    return {this, [node](SimCluster* self) { self->nodes_[node] = nullptr; }};
  }

  const EventLog log_{[this](const LogEvent& event) {
    events.push_back(event);
    sim_.Note(event.ToString());
  }};
  testing::Simulation sim_;
  Executor* const outside_ = sim_.AddHost("outside").executor();
  std::map<char, std::unique_ptr<Cluster>> nodes_;
  int groups_ = 0;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_CLUSTER_SIM_SIM_CLUSTER_H_
