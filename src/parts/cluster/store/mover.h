// SPDX-License-Identifier: Apache-2.0
//
// Mover: rebalances the rows of one store to match its *table* (NodeTable). It
// has three jobs, whose rules are N4 to N6 in DESIGN.md:
//
// * It first *sweeps* the store, which means that it looks for rows that other
//   nodes already own. It deletes such a row if the row is only a copy, and
//   otherwise stops and reports the row.
// * A second scan then finds the rows that are moving to other nodes. The Mover
//   puts them into *pages* (batches) for sending. If a moving row is written
//   after the sweep, the Mover stores a *mark*, so that a later page carries
//   the new value.
// * It stores the pages that other nodes send.
//
// The node creates a new Mover whenever its table changes. Safety depends only
// on the Progress entry in the store, so the Mover need not roll back its
// fields in memory when an Edit (a batch of reads and writes) fails.
//
// Thread safety: only the journal's thread may use it.

#ifndef TRIVET_SRC_PARTS_CLUSTER_STORE_MOVER_H_
#define TRIVET_SRC_PARTS_CLUSTER_STORE_MOVER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/cluster/chore.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/cluster/store/entries.h"
#include "src/parts/cluster/store/throttle.h"
#include "src/parts/cluster/table_view.h"
#include "src/parts/embed/core.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "trivet/config.h"
#include "trivet/ring/placement.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

// `table` names the current stage of a membership change. This function resets
// the stored Progress of `node` to the beginning of that stage. `has_copies`
// means that any rows in the store that other nodes own are only copies, so the
// sweep may delete them (N10).
void BeginStage(const NodeTable& table, const std::string& node,
                bool has_copies, Edit* edit);

class Mover {
 public:
  Mover(Core* core, std::string self, std::shared_ptr<const TableView> view)
      : core_(core), self_(std::move(self)), view_(std::move(view)) {}

  // Resets the stored Progress, so that this node starts the current stage of
  // the membership change from the beginning.
  void Begin(Edit* edit) const;

  // Stores a mark for each written row that is moving to another node. If
  // `uses_credit` is true, also charges those writes to the Throttle.
  void Mark(const TouchedRows& rows, bool uses_credit, Edit* edit);

  // Returns whether a group that is moving to another node may be written now.
  // Writes must be slower than the copying, or the copying would never end.
  bool Admits(Token group) const { return throttle_.Admits(group); }

  // Continues the sweep, or builds the next page. The result never reports
  // Phase::kReady, because only the Keeper sets that phase.
  ChoreResult Advance(const Chore& chore, Edit* edit);

  // Accepts one piece of a page. Returns the offset to acknowledge, or an error
  // if no reply should be sent.
  absl::StatusOr<uint64_t> Receive(const std::string& from, const Piece& piece,
                                   Edit* edit);

  // Returns whether this node has finished its work for the current stage (N7).
  // A later write to a moving row can make the result false again.
  bool IsDone(Edit* edit) const;

  // Returns whether the store still has every page that this node has
  // acknowledged (N7). For each sender, `pages` holds the number of the last
  // such page.
  bool HasPages(const PageNumbers& pages, Edit* edit);

 private:
  // Outgoing describes the page that this node is sending. Once all receivers
  // have stored the page, FinishPage advances the Progress past it.
  struct Outgoing {
    std::map<std::string, Copies> copies;
    std::vector<std::string> marks;
    std::string copy_from;
    uint64_t scanned = 0;
    int64_t marked_bytes = 0;
    int64_t scanned_bytes = 0;
  };
  struct Incoming {
    uint64_t page = 0;
    std::string bytes;
  };

  std::optional<Token> TokenOf(const std::string& key) const;
  const std::string* ReceiverOf(const std::string& key) const;
  const BranchEntry* FindAwaitedBranch(Edit* edit) const;
  std::string Sweep(Progress* progress, Edit* edit) const;
  void FinishPage(Progress* progress, Edit* edit) const;
  bool TakeMarks(const Progress& progress, Edit* edit);
  void TakeRows(const Progress& progress, Edit* edit);
  void TakeHostKey(const std::string& key, Edit* edit);
  void UpdateCaughtUp(const Progress& progress, bool has_all_marks);
  Page CutPage(Progress* progress, Edit* edit);
  absl::Status Store(Copies copies, Edit* edit);

  Core* const core_;
  const std::string self_;
  const std::shared_ptr<const TableView> view_;
  Outgoing outgoing_;
  std::map<std::string, Incoming> incoming_;
  uint64_t marks_ = 0;
  Throttle throttle_;
  // The bytes of marked rows that recent pages have carried. The count restarts
  // at 0 whenever a page has room for all remaining marked rows.
  int64_t backlog_ = 0;
  bool is_caught_up_ = false;
  bool has_lost_pages_ = false;
  // The reason why this node could not store an incoming page, or "".
  std::string refusal_;
  TxnId awaited_;
  uint64_t awaited_since_ = 0;
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_STORE_MOVER_H_
