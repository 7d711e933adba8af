// SPDX-License-Identifier: Apache-2.0
//
// ByTrivet: a Host or a Cluster on each store of a Rig. The nodes are "0", "1"
// and so on, and a Cluster begins with the first three.

#ifndef TRIVET_BENCH_EMBED_BY_TRIVET_H_
#define TRIVET_BENCH_EMBED_BY_TRIVET_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "bench/embed/rig.h"
#include "bench/embed/rocks.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"
#include "trivet/txn/transaction.h"

namespace trivet::embed {

inline HashRingOptions EvenRing() {
  HashRingOptions ring;
  ring.placement = Placement::kEven;
  return ring;
}

// Returns the owner of `row` among the first three nodes.
inline size_t FirstOwnerOf(const std::string& row) {
  static const HashRing ring =
      HashRing::Builder(EvenRing()).Add("0").Add("1").Add("2").Build().value();
  return ring.LookupIndex(row);
}

template <typename Kind>
class ByTrivet {
 public:
  // `is_patient` keeps a slow run, as under valgrind, from resending.
  explicit ByTrivet(Rig* rig, bool is_patient = false) : rig_(rig) {
    for (size_t i = 0; i < rig->stores.size(); ++i) {
      HostOptions options;
      options.name = std::to_string(i);
      options.work = [](Rows& rows, const std::string& row) {
        std::string sum = PlusOne(rows.Get(row));
        rows.Put(row, sum);
        return sum;
      };
      options.wake = [this, i] {
        rig_->loop.Post([this, i] { nodes_[i]->Poll(); });
      };
      options.send = [this](const std::string& to, std::string bytes) {
        ++rig_->messages;
        rig_->loop.Post([this, to, all = std::move(bytes)] {
          nodes_[std::stoul(to)]->Deliver(all);
        });
      };
      if (is_patient)
        options.coordinator.resend_min = options.participant.inquire_min =
            absl::Seconds(4);
      if constexpr (kIsCluster) {
        nodes_.push_back(
            Kind::Open(&rig->stores[i],
                       {options, GroupRule::WholeKey(), EvenRing()})
                .value());
      } else {
        nodes_.push_back(Kind::Open(&rig->stores[i], options).value());
      }
    }
    if constexpr (kIsCluster) SetNodes(1, 3);
  }

  ~ByTrivet() {
    for (const auto& node : nodes_)
      node->StopAsync(absl::Minutes(1), NewCall());
    while (calls_ > 0) rig_->loop.Run();
  }

  void SetNodes(uint64_t number, size_t count) {
    NodeList list = {number, {}};
    for (size_t i = 0; i < count; ++i) list.nodes[std::to_string(i)] = 1;
    nodes_[0]->SetNodesAsync(list, absl::Hours(2), NewCall());
    while (calls_ > 0) rig_->loop.Run();
  }

  void Start(Request request) {
    std::vector<std::conditional_t<kIsCluster, Part, Branch>> parts;
    parts.reserve(request.rows.size());
    for (const auto& [node, row] : request.rows)
      parts.push_back({kIsCluster ? row : std::to_string(node), row});
    nodes_[request.entry]->CommitAsync(
        std::move(request.key), std::move(parts), absl::Minutes(1),
        [done = std::move(request.done)](const Host::Results& results) {
          Require(results.ok(), results.status().ToString());
          done();
        });
  }

 private:
  static constexpr bool kIsCluster = std::is_same_v<Kind, Cluster>;

  Host::Done<absl::Status> NewCall() {
    ++calls_;
    return [this](const absl::Status& status) {
      Require(status.ok(), status.ToString());
      --calls_;
    };
  }

  Rig* const rig_;
  size_t calls_ = 0;
  std::vector<std::unique_ptr<Kind>> nodes_;
};

}  // namespace trivet::embed

#endif  // TRIVET_BENCH_EMBED_BY_TRIVET_H_
