// SPDX-License-Identifier: Apache-2.0
//
// The nodes of a cluster send these messages to each other, so the structs
// below are wire formats.
//
// During rebalancing, a node sends rows to their new owners in numbered
// batches, which are called *pages*. A *table* is a NodeTable, which holds the
// cluster's membership.

#ifndef TRIVET_SRC_PARTS_CLUSTER_MESSAGES_H_
#define TRIVET_SRC_PARTS_CLUSTER_MESSAGES_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "src/parts/cluster/node_table.h"
#include "trivet/config.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

// --- Branches ---------------------------------------------------------------

// The verb is the first field, and so the first byte, of a branch's payload.
enum class Verb { kRun = 1, kRead = 2, kSetTable = 3, kForwarded = 4 };

// Each *part* of a request is a payload for one group. A ByGroup maps each
// group to the payloads of its parts. A branch returns its results in the same
// form, with a result in place of each payload.
using ByGroup = std::map<std::string, std::vector<std::string>>;

struct GroupOrder {
  Verb verb = Verb::kRun;
  uint64_t cluster = 0;
  ByGroup work;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.verb, self.cluster, self.work);
  }
};

// Maps each node to the number of the last page that was exchanged with it.
using PageNumbers = std::map<std::string, uint64_t>;

struct TableOrder {
  Verb verb = Verb::kSetTable;
  NodeTable table;
  // The *voter* is the node that receives this order. For each node that has
  // sent rows to the voter, `pages` holds the number of the last page that the
  // voter has acknowledged. The voter accepts the cutover only if its store
  // still has all the acknowledged pages.
  PageNumbers pages;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.verb, self.table, self.pages);
  }
};

// --- Frames -----------------------------------------------------------------

// A Report describes the state of one node. Nodes propose a new table based on
// these reports, which may be out of date. So each node checks its own state
// again when it votes on the table.
struct Report {
  enum class Phase { kLostPages, kSweeping, kCopying, kCaughtUp, kReady };

  // The newest version of the wire and storage formats that the reporting node
  // can read. A node uses a new format only once all nodes can read it. From
  // version 2 on, a node skips unknown fields at the end of a message or stored
  // entry.
  uint64_t version = 2;

  NodeTable table;
  Phase phase = Phase::kSweeping;
  // Describes what keeps the node from reaching its next phase, if anything.
  std::string obstacle;
  uint64_t scanned = 0;
  uint64_t copied = 0;
  PageNumbers sent;

  // The rule that assigns rows to groups, as set in the node's options. It may
  // differ from the rule in `table`.
  GroupRule groups;
  // A node fills `datum` and `partners` only while it is in no cluster. `datum`
  // describes one example of the data in the node's store, such as a row.
  // `partners` lists the nodes that have coordinated transactions on that
  // store.
  std::string datum;
  Names partners;

  // The membership list that was passed to SetNodesAsync on the reporting node.
  // Only a node that is not a member fills this field. Such a node cannot
  // propose a change itself, so it asks the members to propose this list.
  NodeList wanted;
  // True if the reporting node is about to propose the cutover, and asks all
  // nodes to pause writes to the groups that are moving.
  bool pauses = false;
  // True if the recipient should answer with its own report.
  bool asks = false;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.version, self.table, self.phase, self.obstacle, self.scanned,
          self.copied, self.sent, self.groups, self.datum, self.partners,
          self.wanted, self.pauses, self.asks);
  }
};

// A Copies value is the part of a page that goes to one receiver. It holds rows
// and *receipts* (the stored results of requests).
using Copies = KeyValueStore::Writes;

// A Piece is one chunk of an encoded Copies value. A piece without bytes only
// asks the receiver how many bytes it has so far.
struct Piece {
  uint64_t cluster = 0;
  uint64_t table = 0;
  uint64_t page = 0;
  // The number of the last page for which the sender has received this
  // receiver's acknowledgement. If the receiver no longer has that page, the
  // receiver has lost data.
  uint64_t previous_page = 0;
  // The size of the whole encoded Copies value, in bytes.
  uint64_t size = 0;
  uint64_t offset = 0;
  uint64_t serial = 0;
  std::string bytes = {};

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.cluster, self.table, self.page, self.previous_page, self.size,
          self.offset, self.serial, self.bytes);
  }
};

struct PieceReply {
  uint64_t serial = 0;
  // The receiver has all bytes before this offset. An offset of Piece::size
  // means that the page is stored.
  uint64_t offset = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.serial, self.offset);
  }
};

// A Page maps each receiver to one Piece with all the bytes for that receiver.
// The PageMachine splits that Piece for sending.
using Page = std::map<std::string, Piece>;

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_MESSAGES_H_
