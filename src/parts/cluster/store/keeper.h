// SPDX-License-Identifier: Apache-2.0
//
// Keeper: holds one node's *table* (the NodeTable, with the cluster's
// membership), and decides which requests and which new tables that node
// accepts. The safety of a cluster rests on this class and its Mover. DESIGN.md
// has the rules, N1 to N11.
//
// Thread safety: view(), tickets() and set_flow are thread-safe. Only the
// journal's thread may call the other methods.

#ifndef TRIVET_SRC_PARTS_CLUSTER_STORE_KEEPER_H_
#define TRIVET_SRC_PARTS_CLUSTER_STORE_KEEPER_H_

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/mutex.h"
#include "src/parts/cluster/chore.h"
#include "src/parts/cluster/forward/messages.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/cluster/store/mover.h"
#include "src/parts/cluster/store/refusals.h"
#include "src/parts/cluster/store/tickets.h"
#include "src/parts/cluster/table_view.h"
#include "src/parts/embed/core.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/rows/row_rules.h"
#include "src/parts/embed/rows/row_session.h"
#include "trivet/config.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

class Keeper final : public RowRules {
 public:
  using Result = absl::StatusOr<std::string>;

  // `on_table` is called on the journal's thread whenever the table changes.
  Keeper(const ClusterOptions& options, std::function<void()> on_table);

  std::shared_ptr<const TableView> view() const;
  Tickets& tickets() { return *tickets_; }
  void set_flow(Flow flow) { flow_ = flow; }

  absl::Status CheckUntouched(Edit* edit) override;
  absl::Status OnOpen(Core* core, Edit* edit) override;
  void OnCommit(const TouchedRows& rows, Edit* edit) override;
  void OnRefusal(const std::string& key) override;
  void StoreRefusal(const absl::Status& why, Edit* edit) override;

  // The node runs each branch through RunBranch, and each local transaction
  // through RunLocal. REQUIRES: `rows` is a RowSession.
  Result RunBranch(Rows& rows, const std::string& work);
  Result RunLocal(Rows& rows, const std::string& group, const LocalWork& work);

  // Adopts `table`, which has committed without this node's vote. Does nothing
  // if this node is a member of its current table or of `table`, because a
  // member may get a new table only by voting on it (N3).
  void Follow(const NodeTable& table, Edit* edit);

  // Runs one *chore* (short background job). `commits` returns the transactions
  // that this node's coordinator has committed, but that some participant has
  // not yet acknowledged.
  ChoreResult RunChore(const Chore& chore,
                       absl::FunctionRef<std::set<TxnId>()> commits,
                       Edit* edit);

  Mover& mover() { return *mover_; }

 private:
  void SetTable(const NodeTable& table, bool is_new, Edit* edit);
  bool IsTableInDoubt() const;
  absl::Status CheckServes(const std::string& group, bool may_write) const;
  Result VoteOn(const GroupOrder& order, size_t size, RowSession& session);
  Result VoteOn(const TableOrder& order, RowSession& session);
  Result VoteOn(const ForwardedTry& attempt, size_t size, RowSession& session);
  std::string SealWithTicket(ByGroup results, size_t work_size) const;
  bool IsSettled() const;
  bool DeleteExpiredReceipts();

  const std::string self_;
  const GroupRule groups_;
  const RowWork work_;
  const size_t bytes_max_;
  const std::function<void()> on_table_;
  Core* core_ = nullptr;
  std::atomic<Flow> flow_{Flow::kFree};
  // Only the journal's thread changes view_, and it locks mu_ to do so. Other
  // threads lock mu_ to read view_.
  mutable internal::Mutex mu_;
  std::shared_ptr<const TableView> view_ = std::make_shared<TableView>();
  std::unique_ptr<Mover> mover_;
  std::unique_ptr<Tickets> tickets_;
  Refusals refusals_;
  // The transactions that this node's coordinator has committed, and that a
  // removed node may not have acknowledged yet. Each new table resets this
  // field to nullopt. If that table has removed nodes, the next call of
  // RunChore fills the set.
  std::optional<std::set<TxnId>> unsettled_;
  std::string expired_to_;
};

// Returns the error for a node that is not a member of `table`.
absl::Status NotAMember(const std::string& node, const NodeTable& table);

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_STORE_KEEPER_H_
