// SPDX-License-Identifier: Apache-2.0
//
// In this file, a *table* is a NodeTable, which holds the cluster's membership.
// Labels such as N3 and F2 name the rules in src/parts/cluster/DESIGN.md.

#include "src/parts/cluster/store/keeper.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/parts/cluster/chore.h"
#include "src/parts/cluster/forward/messages.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/cluster/store/entries.h"
#include "src/parts/cluster/store/group_work.h"
#include "src/parts/cluster/store/mover.h"
#include "src/parts/cluster/store/receipts.h"
#include "src/parts/cluster/store/survey.h"
#include "src/parts/cluster/store/tickets.h"
#include "src/parts/cluster/table_view.h"
#include "src/parts/embed/core.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/journal.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/rows/group_rule.h"
#include "src/parts/embed/rows/row_rules.h"
#include "src/parts/embed/rows/row_session.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/ring/placement.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

namespace {

// Returns the reason for rejecting `proposed`, a table that is not the direct
// successor of this node's table, `own`. Three causes are harmless, and each
// has its own message: another node has bootstrapped the cluster first, the
// proposal is outdated, or the decision on the previous proposal has not
// arrived yet. In any other case, this node may have lost its data.
const char* WhyNotNext(const NodeTable& own, const NodeTable& proposed) {
  if (proposed.number == 1) return "it has already joined a cluster";
  if (own.cluster == proposed.cluster && own.number >= proposed.number)
    return "it already has a later table";
  if (own.cluster == proposed.cluster && own.number + 2 == proposed.number)
    return "it has not yet applied the latest step";
  return "it has another table; if its store was lost or restored, use "
         "RepairCluster";
}

}  // namespace

absl::Status NotAMember(const std::string& node, const NodeTable& table) {
  const char* why = "it was removed, so use another node";
  if (table.leavers.count(node) > 0)
    why =
        "it is leaving, so use another node, but keep it running until the "
        "change has ended";
  if (table.list.nodes.count(node) > 0) why = "it is still joining";
  if (table.number == 0)
    why =
        "if it is new, list it in SetNodesAsync, and check that all listed "
        "nodes can reach each other; otherwise check that its volume is "
        "mounted, and use RepairCluster only if its store was lost";
  return absl::UnavailableError(
      absl::StrCat("node ", internal::Quoted(node),
                   " is not a member of the cluster; ", why));
}

Keeper::Keeper(const ClusterOptions& options, std::function<void()> on_table)
    : self_(options.host.name),
      groups_(options.groups),
      work_(options.host.work),
      bytes_max_(options.host.participant.max_work_bytes),
      on_table_(std::move(on_table)),
      refusals_(/*is_enabled=*/!options.host.storage.replay_after_repair) {}

std::shared_ptr<const TableView> Keeper::view() const {
  const internal::MutexLock lock(&mu_);
  return view_;
}

// --- The table --------------------------------------------------------------

// Checks that KeyValueStore::Scan also finds keys that share no prefix with the
// key at which the scan starts. RocksDB can be set up to skip such keys, and
// rebalancing would then miss rows.
//
// RocksDB never skips entries that are still in memory, so scanning for a newly
// written entry would prove nothing. The check therefore scans for the entry
// with the format version, which is left from an earlier run of this node.
absl::Status Keeper::CheckUntouched(Edit* edit) {
  const std::string key = KeyOf(Table::kFormat);
  // Read through a copy of `edit`, so that a failed read does not fail `edit`
  // itself. CheckStore runs next, and reports such a failure with a better
  // message.
  Edit reads = *edit;
  if (reads.Get(key).value_or("").empty() ||
      reads.HasAny(std::string(64, '\xFE'), EndOf(key)) || !reads.ok())
    return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the KeyValueStore breaks its contract: Scan must find keys whose prefix "
      "differs from that of `first`; on RocksDB, set total_order_seek");
}

absl::Status Keeper::OnOpen(Core* core, Edit* edit) {
  core_ = core;
  tickets_ = std::make_unique<Tickets>(core_);
  mover_ = std::make_unique<Mover>(core_, self_, view_);
  // Committing a transaction can involve reading the Progress entry. Load the
  // entry into the cache now, so that such a read cannot fail.
  edit->Read<Progress>(KeyOf(Table::kProgress));
  const auto table = edit->Read<NodeTable>(KeyOf(Table::kNodes));
  if (!table.has_value()) return absl::OkStatus();
  // If the stored table shows an unfinished bootstrap, the nodes were still
  // checking that each row is stored on the node that owns it. Restart that
  // check, because the store may since have been opened as an embed::Host,
  // which can write any row.
  SetTable(*table, /*is_new=*/!table->is_founded(), edit);
  return table->is_founded() ? CheckGroupRule(self_, groups_, table->groups)
                             : absl::OkStatus();
}

void Keeper::OnCommit(const TouchedRows& rows, Edit* edit) {
  mover_->Mark(rows, /*uses_credit=*/flow_ != Flow::kFree, edit);
  for (const auto& [key, write] : rows) {
    if (!write.has_value()) continue;
    if (IsIn(Table::kReceipt, key)) Receipts(edit).Stamp(key);
    if (!IsIn(Table::kNodes, key)) continue;
    if (const auto table = edit->Read<NodeTable>(key))
      SetTable(*table, /*is_new=*/true, edit);
  }
}

void Keeper::SetTable(const NodeTable& table, bool is_new, Edit* edit) {
  TRIVET_INVARIANT(!view_->is_founded() || table.number >= view_->number,
                   "N3: after the bootstrap, a table's number never falls");
  const auto next = std::make_shared<const TableView>(table, *view_);
  {
    const internal::MutexLock lock(&mu_);
    view_ = next;
  }
  mover_ = std::make_unique<Mover>(core_, self_, next);
  // F2: revoke all *tickets* (the timestamps that forwarded attempts must
  // carry) that were issued before this node got the new table. For example, a
  // group may move to node B and then back to this node. If B has rejected a
  // request meanwhile, B has revoked only its own tickets. A delayed attempt of
  // that request must not commit here either.
  tickets_->RevokeAll();
  unsettled_.reset();
  // Restart the search for expired *receipts* (stored results of requests),
  // because old receipts may have arrived from other nodes.
  expired_to_.clear();
  if (!is_new) return;
  mover_->Begin(edit);
  if (table.is_founded())
    edit->Put(KeyOf(Table::kFormat), kClusterLayoutVersion);
  on_table_();
}

bool Keeper::IsTableInDoubt() const {
  return core_->locks().HoldsAny({{KeyOf(Table::kNodes), std::nullopt}});
}

void Keeper::Follow(const NodeTable& table, Edit* edit) {
  if (view_->HasMember(self_) || table.HasMember(self_)) return;
  if (!table.is_founded() || !view_->IsBehind(table) || IsTableInDoubt())
    return;
  if (!view_->is_founded() && table.AllNodes().count(self_) == 0) return;
  if (!CheckGroupRule(self_, groups_, table.groups).ok()) return;
  edit->Write(KeyOf(Table::kNodes), table);
  SetTable(table, /*is_new=*/true, edit);
}

// Votes on a proposed table. A yes vote requires the table to be the direct
// successor of this node's table (N3). Two kinds of table are exempt: one that
// bootstraps a cluster, and one that readmits this node after data loss (N10).
// If the proposed table ends a stage of a membership change, a yes vote also
// requires that this node has finished its work for that stage (N7, N9).
Keeper::Result Keeper::VoteOn(const TableOrder& order, RowSession& session) {
  const NodeTable& table = order.table;
  const std::string key = KeyOf(Table::kNodes);
  // Lock the table's key like a row, so that this vote waits while an earlier
  // proposal is in doubt.
  session.touched()[key] = Seal(table, key);
  const bool is_next =
      view_->cluster == table.cluster && view_->number + 1 == table.number;
  const bool may_skip = table.number == 1 || table.readmitted.count(self_) > 0;
  if (!is_next && !(may_skip && view_->IsBehind(table)))
    return Postponed(WhyNotNext(*view_, table));
  absl::Status valid = CheckGroupRule(self_, groups_, table.groups);
  valid.Update(CheckRing(table.list.nodes, table.ring));
  if (!valid.ok()) return valid;

  const bool ends_stage = is_next && (table.members != view_->members ||
                                      table.stage == NodeTable::Stage::kSteady);
  if (!ends_stage) return "";
  if (!mover_->IsDone(session.edit()) || !IsSettled())
    return Postponed("it has not finished its stage");
  if (!mover_->HasPages(order.pages, session.edit()))
    return Postponed("it has lost copies");
  return "";
}

// --- The user's work --------------------------------------------------------

// Fails unless this node may serve `group` now (N1 and N7).
absl::Status Keeper::CheckServes(const std::string& group,
                                 bool may_write) const {
  if (!view_->is_founded())
    return Postponed(std::string(NotAMember(self_, *view_).message()));
  const Token token = view_->TokenOf(group);
  const std::string& owner = view_->Owner(token);
  const bool is_moving = owner != view_->NextOwner(token);
  const bool is_held = flow_ == Flow::kPaused ||
                       (flow_ == Flow::kLimited && !mover_->Admits(token));
  if (is_moving &&
      (IsTableInDoubt() || (may_write && is_held && owner == self_)))
    return Postponed("group " + internal::Quoted(group) +
                     " is moving to another node");
  if (owner == self_) return absl::OkStatus();
  return absl::OutOfRangeError(absl::StrCat("node ", internal::Quoted(owner),
                                            " owns group ",
                                            internal::Quoted(group)));
}

Keeper::Result Keeper::RunBranch(Rows& rows, const std::string& work) {
  auto& session = static_cast<RowSession&>(rows);
  refusals_.BeginBranch();
  const auto verb = static_cast<Verb>(work[0]);
  if (verb == Verb::kSetTable) {
    if (const auto order = Unseal<TableOrder>(work))
      return VoteOn(*order, session);
  } else if (verb == Verb::kRun || verb == Verb::kRead) {
    const auto order = Unseal<GroupOrder>(work);
    if (order.has_value() && !order->work.empty())
      return VoteOn(*order, work.size(), session);
  } else if (verb == Verb::kForwarded) {
    if (const auto attempt = Unseal<ForwardedTry>(work))
      return VoteOn(*attempt, work.size(), session);
  }
  return Postponed("a newer trivet has sent the branch; upgrade this node");
}

Keeper::Result Keeper::VoteOn(const GroupOrder& order, size_t size,
                              RowSession& session) {
  const std::string caller = NodeOfRole(session.context().id.coordinator);
  // N9: this node and the coordinator's node must both be members. A removed
  // node may shut down for good, which would leave the branch in doubt.
  for (const std::string& node : {self_, caller}) {
    if (!view_->HasMember(node))
      return Postponed(std::string(NotAMember(node, *view_).message()));
  }
  if (order.cluster != view_->cluster)
    return Postponed("its store belongs to another cluster");
  for (const auto& [group, parts] : order.work) {
    const absl::Status served =
        CheckServes(group, /*may_write=*/order.verb == Verb::kRun);
    if (!served.ok()) return Postponed(std::string(served.message()));
  }
  if (core_->branches().HasKey(session.edit()->IdOf(self_),
                               session.context().key))
    return Postponed("a Host's branch with this key is in doubt");
  absl::StatusOr<ByGroup> results =
      RunParts(session, *view_, self_, order, work_, &refusals_);
  if (!results.ok()) return results.status();
  // A branch writes nothing if it is a read or a repeated request. Such a
  // branch takes no locks. It waits while another branch has a lock on any of
  // its rows, and then votes read-only.
  TouchedRows& rows = session.touched();
  if (!HasWrite(rows) && !core_->locks().HoldsAny(rows)) rows.clear();
  // F5: a ticket lets the calling node forward its next requests to this node.
  // The caller does not count forwarded commits, so it could not notice if a
  // restore of this node lost them. But it does count each two-phase commit
  // that writes rows. So only such a commit earns a ticket, and a restore to an
  // earlier state shows up as a missing commit.
  std::string bytes = HasWrite(rows) && caller != self_
                          ? SealWithTicket(*std::move(results), size)
                          : Seal(*results);
  size += bytes.size();
  if (size <= bytes_max_) return bytes;
  if (order.verb == Verb::kRun && !HasWrite(rows)) return OtherWork();
  return absl::InvalidArgumentError(
      absl::StrCat("the work and its results have ", size,
                   " bytes; max_work_bytes is ", bytes_max_));
}

// Encodes `results` together with a new ticket. The ticket is left out if it
// would make the branch too large.
std::string Keeper::SealWithTicket(ByGroup results, size_t work_size) const {
  results[kTicketGroup].push_back(Seal(tickets_->Issue()));
  std::string bytes = Seal(results);
  if (work_size + bytes.size() <= bytes_max_) return bytes;
  results.erase(kTicketGroup);
  return Seal(results);
}

// F2: the ticket is checked here, just before the handler runs, so that it is
// checked again after each wait for a locked row.
Keeper::Result Keeper::VoteOn(const ForwardedTry& attempt, size_t size,
                              RowSession& session) {
  if (tickets_->TimeLeft(attempt) <= absl::ZeroDuration())
    return Postponed("the forwarded try is too old");
  const auto order = Unseal<GroupOrder>(attempt.order);
  if (!order.has_value() || order->work.empty())
    return Postponed("the forwarded try is unreadable");
  Result result = VoteOn(*order, attempt.order.size(), session);
  // A forwarded attempt is larger than an ordinary branch, because it also
  // contains the idempotency key and the trace. So an attempt that exceeds the
  // size limit together with its results may still fit as an ordinary branch.
  // Let the forwarding node retry it with two-phase commit.
  if (result.ok() && size + result->size() > bytes_max_)
    return Postponed("the results are too large for a forwarded try");
  return result;
}

// F2: after a refusal, the attempts that were already forwarded lose their
// tickets. That stops them even if the refusal is not stored.
void Keeper::OnRefusal(const std::string& key) { tickets_->RevokeFor(key); }

// N11. A read has no entry, because no attempt of a read can commit anything.
void Keeper::StoreRefusal(const absl::Status& why, Edit* edit) {
  core_->Commit(refusals_.EntryFor(why), edit);
}

Keeper::Result Keeper::RunLocal(Rows& rows, const std::string& group,
                                const LocalWork& work) {
  if (work == nullptr)
    return absl::InvalidArgumentError("the LocalWork is null");
  if (!group.empty()) {
    if (absl::Status served = CheckServes(group, /*may_write=*/true);
        !served.ok())
      return served;
  }
  return RunConfined(static_cast<RowSession&>(rows), groups_, group, work);
}

// --- Chores -----------------------------------------------------------------

// N9: a membership change must not end until the removed nodes have
// acknowledged the commits of this node's coordinator. A removed node may shut
// down once the change has ended, and the coordinator would then resend any
// unacknowledged commit for ever.
bool Keeper::IsSettled() const {
  return view_->leavers.empty() ||
         (unsettled_.has_value() && unsettled_->empty());
}

ChoreResult Keeper::RunChore(const Chore& chore,
                             absl::FunctionRef<std::set<TxnId>()> commits,
                             Edit* edit) {
  const bool has_more_receipts = DeleteExpiredReceipts();
  edit->set_urgency(Edit::kLazy);
  if (!IsSettled()) {
    std::set<TxnId> left;
    for (const TxnId& id : commits()) {
      if (!unsettled_.has_value() || unsettled_->count(id) > 0) left.insert(id);
    }
    unsettled_ = std::move(left);
  }
  ChoreResult result;
  Report& report = result.report;
  if (view_->number > 0) {
    result = mover_->Advance(chore, edit);
    if (report.phase == Report::Phase::kCaughtUp && IsSettled() &&
        (flow_ == Flow::kPaused || !view_->is_copying()) &&
        mover_->IsDone(edit))
      report.phase = Report::Phase::kReady;
  }
  report.table = static_cast<const NodeTable&>(*view_);
  report.groups = groups_;
  if (!view_->is_founded()) SurveyStore(*core_, edit, self_, &report);
  result.has_more |= has_more_receipts;
  return result;
}

// Returns whether more receipts may have expired. This method uses an Edit of
// its own, because one unreadable receipt would otherwise fail every chore, and
// so block every membership change. Health reports the failed read.
bool Keeper::DeleteExpiredReceipts() {
  Edit edit = core_->journal().Begin();
  edit.set_urgency(Edit::kLazy);
  const bool has_more =
      Receipts(&edit).DeleteExpired(core_->key_retention(), &expired_to_);
  if (!edit.ok()) {
    expired_to_.clear();
    return false;
  }
  core_->journal().Keep(edit);
  return has_more;
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet
