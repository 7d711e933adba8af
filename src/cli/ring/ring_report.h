// SPDX-License-Identifier: Apache-2.0
//
// The data that `trivet ring` reports about a ring and a change to it.
// ring_table.cc, ring_json.cc and ring_svg.cc format it.

#ifndef TRIVET_SRC_CLI_RING_RING_REPORT_H_
#define TRIVET_SRC_CLI_RING_RING_REPORT_H_

#include <cstddef>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "trivet/config.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"
#include "trivet/ring/ring_diff.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

// A ring and its balance. A node's fair share is proportional to its weight.
// The mean is the share per unit of weight.
struct RingView {
  explicit RingView(const HashRing& of, size_t replicas = 1,
                    ReplicaPolicy policy = ReplicaPolicy::kPreferenceList);

  const char* unit() const;  // What HashRing::vnode_count counts.

  HashRing ring;
  std::vector<double> shares;   // By NodeIndex.
  std::vector<double> of_fair;  // Each share divided by the fair share.
  double max_over_mean = 0;
  double min_over_mean = 0;

  // With more than one replica: the fraction of all keys that each node stores,
  // and the number of copies of a key, which is the sum of those fractions.
  std::vector<double> stores;
  double copies = 1;
};

// The total of all transfers from one node to another.
struct Move {
  std::string from;
  std::string to;
  double share = 0;  // Of all keys.
  size_t arcs = 0;
};

struct Moves {
  Moves(const HashRing& before, const HashRing& after, size_t on_nodes,
        ReplicaPolicy policy);

  size_t replicas;
  // The fraction of all keys that is copied. It can exceed 1, because a key may
  // be copied to several nodes.
  double share = 0;
  std::vector<Move> pairs;  // Sorted by (from, to).
  // The transfers from Diff that contain keys.
  std::vector<RangeTransfer> transfers;
};

struct Change {
  Change(const HashRing& from, const HashRing& to, size_t replicas,
         ReplicaPolicy policy = ReplicaPolicy::kPreferenceList)
      : after(to, replicas, policy), moves(from, to, replicas, policy) {}

  RingView after;
  Moves moves;
};

struct RingReport {
  HashRingOptions options;
  RingView before;
  std::optional<Change> change;
  bool lists_arcs = false;
};

void PrintTable(const RingReport& report, std::ostream& out);
void PrintJson(const RingReport& report, std::ostream& out);
void PrintSvg(const RingReport& report, std::ostream& out);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_RING_RING_REPORT_H_
