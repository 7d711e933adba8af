// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/operator/recovery.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "src/internal/quoted.h"
#include "src/parts/shards/assumptions.h"
#include "src/parts/shards/message_text.h"
#include "src/parts/shards/operator/cluster_view.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

using Ids = ClusterStore::Ids;

// A row that names its nodes by id. ShardRow uses member indexes, which differ
// between tables.
struct NamedRow {
  NamedRow(const ShardTable& table, size_t shard)
      : epoch(table.rows[shard].epoch), copies(table.IdsOf(table.rows[shard])) {
    if (table.rows[shard].is_moving())
      to = table.members[table.rows[shard].to].id;
  }
  bool operator<(const NamedRow& other) const {
    return std::tie(epoch, copies, to) <
           std::tie(other.epoch, other.copies, other.to);
  }
  bool Has(const std::string& id) const {
    return std::find(copies.begin(), copies.end(), id) != copies.end();
  }

  uint64_t epoch;
  std::vector<std::string> copies;
  std::string to;
};

// Whether the node has answered with the disk that it used last, judging by the
// disk's mark and the stored mark. The result can be wrong if the store was
// restored from a backup, because the stored mark is then too low.
bool HasLatestCounter(const NodeView& node) {
  const DiskCounter& own = node.answer.mark;
  return own.count > 1 &&
         (own.series != node.mark.series || own.count >= node.mark.count);
}

// Whether the node has answered with a disk that an earlier recovery treated as
// lost, and has run on another disk since that recovery.
bool WasReplaced(const NodeView& node) {
  return node.answer.mark.series != node.mark.series && node.mark.count > 2 &&
         node.floor > 0;
}

// Whether the disk's mark is ahead of the stored mark, which shows that the
// store has reverted to an earlier state.
bool IsAheadOfStore(const NodeView& node) {
  const DiskCounter& own = node.answer.mark;
  return own.series == node.mark.series && own.count > node.mark.count + 1;
}

// Whether the disk's mark agrees with the stored mark. If the store was
// restored from a backup, such a disk is suspect, because the disk may be a
// backup from the same time. Its node may then have served from the restored
// table, and may have saved higher epochs than the other nodes. Those epochs do
// not show that the node has the other nodes' writes.
bool IsLevelWithStore(const NodeView& node) {
  return node.answer.mark.series == node.mark.series &&
         HasLatestCounter(node) && !IsAheadOfStore(node);
}

// Whether the table on the disk is later than the node's floor in the store. A
// node raises its floor before it saves a table (S33). So a true result means
// that the store lacks a floor that the node has written.
bool IsAboveFloor(const NodeView& node) {
  return node.answer.record.table.clock > node.floor;
}

// The nodes that hold a shard, grouped by the row that each has saved for the
// shard. Each group is called a side.
using Sides = std::map<NamedRow, std::vector<std::string>>;

class RecoveryPlanner {
 public:
  RecoveryPlanner(const ClusterView& view,
                  const ShardRouter::RecoverOptions& options, uint64_t random)
      : view_(view),
        gone_(options.gone.begin(), options.gone.end()),
        keep_(options.keep),
        keeps_newest_(options.keep_newest),
        random_(random) {
    for (const std::string& id : view.head.answered) {
      const NodeView& node = view.Node(id);
      const NodeAnswer& answer = node.answer;
      if (answer.alarm != view.head.alarm) continue;
      answered_.insert(id);
      if (!answer.record.has_table()) continue;
      const bool counts = gone_.count(id) == 0 && HasLatestCounter(node) &&
                          !WasReplaced(node) && !answer.is_behind &&
                          !answer.mark.must_yield;  // S40
      (counts ? records_ : backups_)[id] = &answer.record;
    }
  }

  absl::StatusOr<Recovery> Plan(const std::string& name) {
    if (absl::Status status = ChooseLayout(); !status.ok()) return status;
    if (absl::Status status = CheckStoreFits(); !status.ok()) return status;
    std::vector<std::vector<std::string>> copies(newest_->rows.size());
    for (size_t shard = 0; shard < copies.size(); ++shard)
      copies[shard] = ChooseCopies(shard);
    if (absl::Status status = CheckComplete(); !status.ok()) return status;
    if (absl::Status status = CheckNoEarlyDisk(); !status.ok()) return status;
    ClusterHead head = {view_.head.cluster, random_.Next()};  // S41
    head.marked = view_.head.marked;
    Recovery recovery = {NewTable(copies), {}, {}};
    recovery.repairs = Repairs(name, recovery.table, head.era);
    recovery.head = {HeadKey(name), view_.head_version, EncodeHead(head)};
    return recovery;
  }

 private:
  absl::Status ChooseLayout() {
    for (const auto& [id, record] : records_) {
      if (newest_ != nullptr &&
          newest_->rows.size() != record->table.rows.size()) {
        return absl::FailedPreconditionError(absl::StrCat(
            "the disk of ", Quoted(id), " has another number of shards than ",
            Quoted(records_.begin()->first),
            "; pass --gone for the wrong one"));
      }
      if (newest_ == nullptr || record->table.clock > newest_->clock)
        newest_ = &record->table;
    }
    for (const auto& [id, record] : backups_) {
      if (records_.empty() &&
          (newest_ == nullptr || record->table.clock > newest_->clock))
        newest_ = &record->table;
    }
    // If no node has saved a table, use the stored table. The exception is a
    // head whose `era` is 0. Such a head was created only to raise the alarm,
    // so the stored table beside it may belong to another cluster.
    if (newest_ == nullptr && view_.table.ok() && view_.head.era != 0 &&
        !answered_.empty())
      newest_ = &*view_.table;
    if (newest_ != nullptr) return absl::OkStatus();
    return absl::UnavailableError(
        "no node has answered with a saved table; start the nodes with their "
        "disks and this store's URL, and try again. If their disks have no "
        "saved table, first run them once on their old store");
  }

  // Fails if the recovered table would exceed the default size limit. The table
  // can grow if it is recovered on a store with larger version numbers, because
  // each new epoch exceeds the table's version. The check passes if the table
  // exceeded the default limit before, because its nodes must then be
  // configured with a higher limit.
  absl::Status CheckStoreFits() const {
    ShardOptions layout;
    layout.shards = static_cast<uint32_t>(newest_->rows.size());
    layout.replicas = newest_->replicas;
    const absl::Status fits =
        CheckRecordFits(layout, newest_->members, view_.head_version);
    if (fits.ok() ||
        !CheckRecordFits(layout, newest_->members, newest_->clock).ok())
      return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(
        "this store has larger version numbers than the last one, so ",
        fits.message(),
        "; nothing was changed. Recover on the last store, or on etcd"));
  }

  std::optional<uint64_t> Held(const std::string& id, size_t shard) const {
    const auto record = records_.find(id);
    return record == records_.end() ? std::nullopt
                                    : record->second->HeldEpoch(shard);
  }

  // Returns the shard's final rows, the newest last. The nodes may have saved
  // different rows for the shard. A saved row is *final*, which means not
  // superseded, unless one of the nodes that it lists has saved a later epoch
  // for the shard.
  std::set<NamedRow> FinalRows(size_t shard) const {
    std::set<NamedRow> rows;
    bool knows_better = false;
    for (const auto& [id, record] : records_) {
      const ShardRow& row = record->table.rows[shard];
      const bool is_ahead = IsAheadOfStore(view_.Node(id));
      knows_better = knows_better || (is_ahead && Held(id, shard).has_value());
      const auto has_gone_on = [&, &table = record->table](MemberIndex copy) {
        const auto other = records_.find(table.members[copy].id);
        return other != records_.end() &&
               !(is_ahead && IsLevelWithStore(view_.Node(other->first))) &&
               other->second->table.rows[shard].epoch > row.epoch;
      };
      if (!row.copies.empty() &&
          std::none_of(row.copies.begin(), row.copies.end(), has_gone_on))
        rows.emplace(record->table, shard);
    }
    // The data on an outdated disk is never used. But the row in that disk's
    // record was once in the table, so count the row as final if it is newer
    // than all rows found so far.
    for (const auto& [id, record] : backups_) {
      if (knows_better && IsLevelWithStore(view_.Node(id))) continue;
      const std::vector<ShardRow>& saved = record->table.rows;
      if (saved.size() == newest_->rows.size() &&
          !saved[shard].copies.empty() &&
          (rows.empty() || saved[shard].epoch > rows.rbegin()->epoch))
        rows.emplace(record->table, shard);
    }
    if (rows.empty() && view_.table.ok() && shard < view_.table->rows.size() &&
        !view_.table->rows[shard].copies.empty())
      rows.emplace(*view_.table, shard);
    return rows;
  }

  std::vector<std::string> ChooseCopies(size_t shard) {
    const std::set<NamedRow> rows = FinalRows(shard);
    // No known table lists a copy of the shard. But those tables may all be
    // from before the shard got its first copy. So require an answer from every
    // member of the saved tables.
    if (rows.empty()) {
      for (const auto& [id, record] : records_)
        witnesses_.merge(MembersOf(record->table));
      return {};
    }
    // The nodes that have the shard, in the order of the rows, the newest row
    // first. Within a row, the leader comes first.
    std::vector<std::string> holders;
    for (auto row = rows.rbegin(); row != rows.rend(); ++row) {
      if (!row->to.empty()) needed_.insert(row->to);
      for (const std::string& id : row->copies) {
        needed_.insert(id);
        if (Held(id, shard).has_value() &&
            std::find(holders.begin(), holders.end(), id) == holders.end())
          holders.push_back(id);
      }
    }
    const NamedRow& newest = *rows.rbegin();
    if (holders.empty() || !newest.Has(holders[0])) {  // S42
      doubted_.insert(newest.copies.begin(), newest.copies.end());
      std::vector<std::string> copies = newest.copies;
      copies.resize(std::min<size_t>(copies.size(), newest_->replicas));
      return copies;
    }
    holders = OfOneHistory(shard, rows, std::move(holders));
    std::optional<uint64_t> highest;
    for (const std::string& id : holders)
      highest = std::max(highest, Held(id, shard));
    std::vector<std::string> best;
    for (const std::string& id : holders) {
      if (Held(id, shard) == highest && best.size() < newest_->replicas)  // S43
        best.push_back(id);
    }
    NoteEarlyDisks(best);
    return best;
  }

  // Adds to `early_` each node in `copies` whose disk was last used over a
  // minute before the disk of another node in `copies`. Such a disk is probably
  // a backup: if its node had really been down for so long, the table would no
  // longer list the node's copies. If the store has lost the marks, only the
  // time of last use reveals the backup.
  void NoteEarlyDisks(const std::vector<std::string>& copies) {
    uint64_t latest = 0;
    for (const std::string& id : copies)
      latest = std::max(latest, view_.Node(id).answer.date);
    for (const std::string& id : copies) {
      const NodeView& node = view_.Node(id);
      const uint64_t date = node.answer.date;
      if (date != 0 && latest - date > kDateToleranceSeconds &&
          !IsLevelWithStore(node) &&
          std::find(keep_.begin(), keep_.end(), id) == keep_.end())
        early_[id] = std::max(early_[id], latest - date);
    }
  }

  absl::Status CheckNoEarlyDisk() const {
    if (early_.empty()) return absl::OkStatus();
    const auto& [id, seconds] = *early_.begin();
    return absl::FailedPreconditionError(
        absl::StrCat("the disk of ", Quoted(id), " was last used ",
                     AgeText(absl::Seconds(seconds)),
                     " before other copies of its shards. If it is a backup, "
                     "pass --gone for it. If it is that node's latest disk, as "
                     "with a wrong clock, pass --keep for it"));
  }

  // Returns those of `holders` whose copies of the shard may be kept. Holders
  // that have saved different final rows form different *sides*, and each side
  // may have accepted different writes. The operator must then choose a side,
  // with --keep or --keep-newest. Without such a choice, this method notes the
  // conflict, and CheckComplete later fails.
  std::vector<std::string> OfOneHistory(size_t shard,
                                        const std::set<NamedRow>& rows,
                                        std::vector<std::string> holders) {
    Sides sides;
    for (const std::string& id : holders) {
      NamedRow own(records_.at(id)->table, shard);
      if (!own.Has(id) || rows.count(own) == 0) continue;
      own.to.clear();
      sides[own].push_back(id);
    }
    if (sides.size() <= 1) return holders;  // S44
    for (const std::string& kept : keep_) {
      for (const auto& [row, ids] : sides) {
        if (std::find(ids.begin(), ids.end(), kept) != ids.end()) return ids;
      }
    }
    if (keeps_newest_) return NewestSide(sides);
    if (splits_++ > 0) return holders;
    first_split_ = absl::StrCat("shard ", shard, " is");
    for (const auto& [row, ids] : sides) {
      absl::StrAppend(&first_split_,
                      &row == &sides.begin()->first ? "" : " and", " on ",
                      NodesText(ids), " in epoch ", row.epoch);
    }
    return holders;
  }

  // Returns the nodes of the side (see Sides) that has the newest data.
  // Normally that is the side with the highest epoch. But nodes can also get a
  // high epoch by serving old data from a store that was restored from a
  // backup. So this method prefers a side whose disks are newer than the
  // store's contents.
  std::vector<std::string> NewestSide(const Sides& sides) const {
    const auto any = [&](const std::vector<std::string>& ids, auto test) {
      return std::any_of(ids.begin(), ids.end(), [&](const std::string& id) {
        return test(view_.Node(id));
      });
    };
    const std::vector<std::string>& highest = sides.rbegin()->second;
    if (any(highest, IsAboveFloor)) return highest;
    // Whether the node's disk is newer than the store's contents. Comparing the
    // marks is not enough, because an interrupted recovery may already have
    // overwritten the stored mark. A recovery never overwrites a floor, so also
    // compare the disk's table with the node's floor. Skip that comparison if
    // the floor is missing, because the node may merely have missed an earlier
    // recovery.
    const auto is_later = [](const NodeView& node) {
      return IsAheadOfStore(node) || (node.floor > 0 && IsAboveFloor(node));
    };
    for (auto side = sides.rbegin(); side != sides.rend(); ++side) {
      if (any(side->second, is_later)) return side->second;
    }
    return highest;
  }

  absl::Status CheckComplete() const {
    Ids expected = view_.table.ok() ? MembersOf(*view_.table) : Ids();
    expected.insert(needed_.begin(), needed_.end());
    expected.insert(witnesses_.begin(), witnesses_.end());
    const Ids known = NodesToRecover(view_);
    for (const Ids& named : {gone_, Ids(keep_.begin(), keep_.end())}) {
      for (const std::string& id : named) {
        if (known.count(id) > 0) continue;
        return absl::NotFoundError(
            absl::StrCat("no table has a node ", Quoted(id), "; the nodes are ",
                         NodesText({known.begin(), known.end()})));
      }
    }
    std::vector<std::string> silent;
    std::vector<std::string> outdated;
    for (const std::string& id : expected) {
      if (gone_.count(id) > 0 || records_.count(id) > 0) continue;  // S45
      if (answered_.count(id) == 0) {
        silent.push_back(id);
      } else if (needed_.count(id) > 0) {
        outdated.push_back(id);
      }
    }
    constexpr char kOrGone[] =
        ". If a node's latest disk is lost, pass --gone ID: writes that only "
        "it had are then lost";
    if (!silent.empty()) {
      return absl::UnavailableError(absl::StrCat(
          "there is no answer yet from ", NodesText(silent),
          "; start each with its disk and this store's URL, and try again",
          kOrGone));
    }
    if (!outdated.empty()) {
      return absl::FailedPreconditionError(
          absl::StrCat("shards were last on ", NodesText(outdated),
                       ", but each has answered with an empty or outdated "
                       "disk; start it with its latest disk",
                       kOrGone));
    }
    if (splits_ == 0) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(
        CountText(splits_, "shard"),
        " may have been written in two places: ", first_split_,
        ". If a node only stopped during a move, the higher epoch has all "
        "writes: pass --keep-newest. If nodes have served from an old table "
        "or from a backup, pass --keep ID for each node whose copies count. "
        "The other copies will "
        "be deleted, so back up those disks"));
  }

  // Whether the node may join only after an operator has run `trivet shards
  // accept` for it. The new table may list such a node for a shard whose data
  // the node's disk lacks.
  bool IsDemoted(const std::string& id) const {
    return gone_.count(id) > 0 || doubted_.count(id) > 0;
  }

  ShardTable NewTable(const std::vector<std::vector<std::string>>& copies) {
    ShardTable table = {
        view_.version, newest_->replicas, newest_->begin_anew, {}, {}};
    table.clock = view_.table.ok() ? view_.table->clock : 0;
    for (const auto& [id, node] : view_.nodes)
      table.clock = std::max(
          {table.clock, node.floor, node.answer.record.table.clock});  // S46
    std::map<std::string, MemberIndex> indexes;
    const auto add = [&](const std::string& id) {
      const auto [at, is_new] =
          indexes.emplace(id, static_cast<MemberIndex>(table.members.size()));
      if (!is_new) return at->second;
      const MemberIndex before = newest_->Find(id);
      // A member whose session number is 0 counts as dead. So give a node with
      // a current disk a random session, which lasts until the node joins.
      // Otherwise its peers would remove its copies before it has joined.
      const bool is_live = records_.count(id) > 0 && !IsDemoted(id);
      table.members.push_back(
          {id, before != kNoMember ? newest_->members[before].weight : 1,
           is_live ? random_.Next() | 1U : 0});
      return at->second;
    };
    for (const auto& [id, record] : records_) add(id);
    for (const std::vector<std::string>& ids : copies) {
      ShardRow& row = table.rows.emplace_back();
      table.NewEpoch(&row);
      for (const std::string& id : ids) row.copies.push_back(add(id));
    }
    return table;
  }

  // Returns the writes that make the nodes' floors, statuses and stored marks
  // agree with the new table. The caller performs the batches in order.
  //
  // Once a stored mark is overwritten, it no longer shows that the node's disk
  // was ahead of the store. So the marks are written last, starting with the
  // node that has saved the oldest table. If the recovery is interrupted and
  // repeated, the second run then never mistakes an older disk for the newest
  // disk.
  std::vector<std::vector<RegisterWrite>> Repairs(const std::string& name,
                                                  const ShardTable& table,
                                                  uint64_t era) {
    std::vector<RegisterWrite> writes;
    // The writes of marks, by the clock of each node's saved table.
    std::map<uint64_t, std::vector<RegisterWrite>> marks;
    Ids ids = MembersOf(table);
    ids.insert(answered_.begin(), answered_.end());
    for (const std::string& id : ids) {
      const NodeView& node = view_.Node(id);
      const bool has_answered = answered_.count(id) > 0;
      if (has_answered) {
        writes.push_back({FloorKey(name, era, id), 0,
                          EncodeFloor({node.answer.record.table.clock})});
      }
      const MemberIndex member = newest_->Find(id);
      const bool has_no_weight =
          member != kNoMember && newest_->members[member].weight == 0;
      // A node that has stopped as planned has the weight 0 without a drain.
      const bool has_left = has_no_weight && newest_->IsLive(member);
      // An operator's order to drain a node of its shards is stored in the
      // node's status. A restore of the store can lose that order, or bring
      // back an order that was withdrawn. So make the status agree with the
      // recovered table, in which a drained node has the weight 0.
      if (has_left ? node.status.drain == NodeStatus::Drain::kNone
                   : !has_no_weight && has_answered && IsAheadOfStore(node) &&
                         node.status.drain == NodeStatus::Drain::kLasting) {
        NodeStatus status = node.status;
        status.drain =
            has_left ? NodeStatus::Drain::kLasting : NodeStatus::Drain::kNone;
        writes.push_back(
            {StatusKey(name, id), node.status_version, EncodeStatus(status)});
      }
      const bool is_latest = has_answered && HasLatestCounter(node);
      DiskCounter mark = is_latest ? node.answer.mark : node.mark;
      if (IsDemoted(id) && (is_latest || mark.count == 0)) {  // S47
        mark = {name, id, is_latest ? mark.series : random_.Next() | 1U,
                mark.count + 2};
      }
      mark.is_accepted = false;
      if (EncodeDiskCounter(mark) != EncodeDiskCounter(node.mark)) {
        marks[node.answer.record.table.clock].push_back(
            {DiskCounterKey(name, id), node.counter_version,
             EncodeDiskCounter(mark)});
      }
    }
    std::vector<std::vector<RegisterWrite>> batches = {std::move(writes)};
    for (auto& [clock, batch] : marks) batches.push_back(std::move(batch));
    return batches;
  }

  const ClusterView& view_;
  const Ids gone_;
  const std::vector<std::string> keep_;
  const bool keeps_newest_;
  SplitMix64 random_;
  Ids answered_;
  // The records from current disks, by node id.
  std::map<std::string, const NodeRecord*> records_;
  // The records from disks that are outdated, or that the operator has declared
  // lost, by node id.
  std::map<std::string, const NodeRecord*> backups_;
  const ShardTable* newest_ = nullptr;
  Ids needed_;  // The nodes that the final rows list as copies or as receivers.
  // The nodes that must answer because a shard has no copy in any known table.
  // One of these nodes may have saved a later table that lists a copy.
  Ids witnesses_;
  // The nodes that a shard's newest final row lists (see FinalRows), if none of
  // them has the shard on a current disk. These nodes may join only with an
  // operator's consent (see IsDemoted).
  Ids doubted_;
  // For each node that NoteEarlyDisks has found, by how many seconds its disk
  // is older than the other copies.
  std::map<std::string, uint64_t> early_;
  size_t splits_ = 0;
  std::string first_split_;
};

}  // namespace

ClusterStore::Ids NodesToRecover(const ClusterView& view) {
  Ids ids = view.head.answered;
  if (view.table.ok()) ids.merge(MembersOf(*view.table));
  for (const std::string& id : view.head.answered)
    ids.merge(MembersOf(view.Node(id).answer.record.table));
  return ids;
}

absl::StatusOr<Recovery> PlanRecovery(
    const std::string& name, const ClusterView& view,
    const ShardRouter::RecoverOptions& options, uint64_t random) {
  return RecoveryPlanner(view, options, random).Plan(name);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
