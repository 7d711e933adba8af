// SPDX-License-Identifier: Apache-2.0
//
// Order: one node's share of a request, which trivet carries as the work of a
// branch.

#ifndef TRIVET_EXAMPLES_17_OWN_ADAPTERS_ORDER_H_
#define TRIVET_EXAMPLES_17_OWN_ADAPTERS_ORDER_H_

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "request.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/txn/transaction.h"

struct Order {
  std::string customer;
  // All seats of the request. A node therefore notices a key that is used again
  // for another trip, even if its own share is the same.
  std::set<std::string> trip;
  std::set<std::string> seats;  // The seats that this node sells.

  // No field contains a space or a line break; see CheckWord.
  std::string Encode() const {
    return absl::StrCat(customer, "\n", absl::StrJoin(trip, " "), "\n",
                        absl::StrJoin(seats, " "));
  }

  static std::optional<Order> Decode(const std::string& work) {
    const std::vector<std::string> lines = absl::StrSplit(work, '\n');
    if (lines.size() != 3) return std::nullopt;
    return Order{lines[0], absl::StrSplit(lines[1], ' '),
                 absl::StrSplit(lines[2], ' ', absl::SkipEmpty())};
  }
};

// Divides a request among the nodes. A transaction may have only one branch for
// each node, so the seats that the ring puts on one node share a branch.
inline std::vector<trivet::Branch> Divide(const Request& request,
                                          const trivet::HashRing& ring) {
  std::map<std::string, std::set<std::string>> seats_by_node;
  // The key's own node always takes part. Otherwise no node would notice a key
  // that is used again for seats on other nodes.
  seats_by_node.try_emplace(ring.Lookup(request.key).id);
  for (const std::string& seat : request.seats)
    seats_by_node[ring.Lookup(seat).id].insert(seat);

  std::vector<trivet::Branch> branches;
  for (const auto& [node, seats] : seats_by_node) {
    const Order order{request.customer, request.seats, seats};
    branches.push_back({node, order.Encode()});
  }
  return branches;
}

#endif  // TRIVET_EXAMPLES_17_OWN_ADAPTERS_ORDER_H_
