// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/operator/acceptance.h"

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
#include "src/internal/quoted.h"
#include "src/parts/shards/assumptions.h"
#include "src/parts/shards/message_text.h"
#include "src/parts/shards/operator/cluster_view.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/parts/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

// The copies that remain on the nodes' disks, according to the nodes' answers.
class Remains {
 public:
  explicit Remains(const ClusterView& view) : table_(*view.table) {
    const uint64_t loss = table_.LossDigest();
    for (const ShardMember& member : table_.members) {
      const NodeView& node = view.Node(member.id);
      const NodeAnswer* answer = view.AnswerOf(member);
      if (member.session == 0 &&
          (node.answer.is_behind || node.answer.alarm != 0))
        answer = &node.answer;
      // A live node is *late* if it has not yet reported its copies for the
      // present set of lost shards. Only a node that saves the table on its
      // disk ever makes that report, so no other node counts as late. Only such
      // a node has a floor.
      const bool is_late = member.session != 0 && node.floor > 0 &&
                           (answer == nullptr || answer->loss != loss);
      if (is_late) late_.push_back(member.id);
      answers_.push_back(is_late ? nullptr : answer);
    }
  }

  const std::vector<std::string>& late() const { return late_; }

  // Returns the epoch in which the node last opened the shard, or nothing if
  // the node has no copy.
  std::optional<uint64_t> Held(MemberIndex node, size_t shard) const {
    const NodeAnswer* const answer = answers_[node];
    if (answer == nullptr) return std::nullopt;
    // The disk has been in use, but its answer has no list of copies, as with a
    // backup without a saved table. Assume that the disk has every shard that
    // the table lists on its node.
    if (answer->record.held.empty() && answer->mark.count > 1 &&
        table_.rows[shard].Has(node))
      return 0;
    return answer->record.HeldEpoch(shard);
  }

  // Whether the row lists a node, other than `except`, that has not reported
  // what its disk holds.
  bool HasSilentCopy(const ShardRow& row, MemberIndex except) const {
    return std::any_of(row.copies.begin(), row.copies.end(),
                       [&](MemberIndex copy) {
                         return copy != except && answers_[copy] == nullptr;
                       });
  }

  // Returns the node with the best copy of the shard. Returns `preferred` if no
  // node has a better copy, or if no node has a copy at all.
  MemberIndex Best(size_t shard, MemberIndex preferred) const {
    const auto rank = [&](MemberIndex node) { return RankOf(node, shard); };
    MemberIndex best = preferred;
    for (size_t i = 0; i < answers_.size(); ++i) {
      const auto node = static_cast<MemberIndex>(i);
      if (rank(node) > rank(best)) best = node;
      if (rank(node) == rank(best) && IsLaterBackup(node, best)) best = node;
    }
    return best;
  }

  // Adds the nodes whose backups of the shard may be newer than that of `best`.
  void AddRivals(size_t shard, MemberIndex best,
                 std::set<std::string>* ids) const {
    for (size_t i = 0; i < answers_.size(); ++i) {
      const auto node = static_cast<MemberIndex>(i);
      if (node != best && !table_.IsLive(node) &&
          RankOf(node, shard) == RankOf(best, shard) &&
          !IsLaterBackup(best, node))
        ids->insert(table_.members[i].id);
    }
  }

 private:
  using Rank = std::tuple<std::optional<uint64_t>, bool, bool>;

  Rank RankOf(MemberIndex node, size_t shard) const {
    const std::optional<uint64_t> held = Held(node, shard);
    return {held, held > 0U && table_.IsLive(node),  // S48
            table_.rows[shard].Has(node)};
  }

  bool IsLaterBackup(MemberIndex node, MemberIndex other) const {
    return answers_[node] != nullptr && answers_[other] != nullptr &&
           answers_[other]->date != 0 &&
           answers_[node]->date > answers_[other]->date + kDateToleranceSeconds;
  }

  const ShardTable& table_;
  std::vector<const NodeAnswer*> answers_;  // By member.
  std::vector<std::string> late_;
};

absl::Status BetterCopyError(const std::string& id, const std::string& better,
                             size_t shards) {
  return absl::FailedPreconditionError(absl::StrCat(
      Quoted(better), " has a newer copy than ", Quoted(id), " of ",
      CountText(shards, "lost shard"),
      ", so nothing was changed; accept that node instead. If its disk is gone "
      "too, start it with an empty one first. A disk without its mark counts "
      "as empty"));
}

std::string BestCopyText(size_t count, const std::set<std::string>& rivals) {
  const std::string shards = CountText(count, "waiting shard");
  if (rivals.empty()) {
    return absl::StrCat("has the newest copy that is at hand of ", shards,
                        "; if their latest disks are lost, accept this node");
  }
  return absl::StrCat(
      "has a backup of ", shards, ", of about the same age as on ",
      NodesText({rivals.begin(), rivals.end()}),
      "; if their latest disks are lost, accept the node whose backup you "
      "took last");
}

// Returns the nodes that have left the table, but whose disks may have a copy
// from `epoch` or later. A drained node is assumed to have no copies.
std::vector<std::string> AbsentSince(const ClusterView& view, uint64_t epoch) {
  std::vector<std::string> ids;
  for (const std::string& id : view.head.marked) {
    const NodeView& node = view.Node(id);
    if (view.table->replicas > 1 && view.table->Find(id) == kNoMember &&
        node.floor > 0 && node.floor >= epoch &&
        node.status.drain != NodeStatus::Drain::kLasting)
      ids.push_back(id);
  }
  return ids;
}

constexpr char kForAnAbsentNode[] =
    "start it before you accept a disk. If its own is lost, start it with an "
    "empty one, or run `trivet shards drain` for it";

}  // namespace

ClusterStore::Ids NodesToAccept(const ClusterView& view) {
  ClusterStore::Ids ids = MembersOf(*view.table);
  ids.insert(view.head.marked.begin(), view.head.marked.end());
  return ids;
}

absl::StatusOr<Acceptance> PlanAcceptance(const ClusterView& view,
                                          const std::string& id) {
  const ShardTable& table = *view.table;
  const MemberIndex node = table.Find(id);
  if (node == kNoMember) return UnknownNodeError(table, id);
  const Remains remains(view);
  if (table.LossDigest() != 0 && !remains.late().empty()) {
    return absl::UnavailableError(
        absl::StrCat("the copies on ", NodesText(remains.late()),
                     " are not known yet, so nothing was changed; try again in "
                     "a few seconds"));
  }
  if (!table.IsLive(node) && view.Node(id).answer.alarm != 0) {
    return absl::UnavailableError(
        absl::StrCat(Quoted(id),
                     " has not reported since the recovery, so nothing was "
                     "changed; start it, and try again in a few seconds"));
  }
  if (view.Node(id).status.twin_beats > 0) {
    return absl::FailedPreconditionError(
        absl::StrCat("a second process has the id ", Quoted(id),
                     " and may have the latest disk, so nothing was changed; "
                     "stop the process with the outdated one"));
  }
  // A node is *silent* if it has not reported what its disk holds. The loop
  // below skips each lost shard that is also listed on another, silent node,
  // because that node's copy may be better. But if that would skip all lost
  // shards of the node `id`, the loop skips none.
  const bool spares_silent = std::any_of(
      table.rows.begin(), table.rows.end(), [&](const ShardRow& row) {
        return table.IsLost(row) && row.Has(node) &&
               !remains.HasSilentCopy(row, node);
      });
  ShardTable next = table;
  bool is_changed = false;
  size_t own = 0;
  uint64_t oldest = UINT64_MAX;  // The oldest epoch of the chosen copies.
  std::map<std::string, size_t> better;
  for (size_t shard = 0; shard < table.rows.size(); ++shard) {
    ShardRow& row = next.rows[shard];
    if (!table.IsLost(row)) continue;
    const bool waits = spares_silent && remains.HasSilentCopy(row, node);
    const MemberIndex best = waits ? kNoMember : remains.Best(shard, node);
    if (best != node && !row.Has(node)) continue;
    if (!waits) {
      ++(best == node ? own : better[table.members[best].id]);
      oldest = std::min(oldest, remains.Held(best, shard).value_or(0));
    }
    // The node `id` has the best copy and the row already lists it, so the row
    // needs no change. When that node joins, it takes the shard over, unless
    // another of the shard's copies is live again by then.
    if (best == node && row.Has(node)) continue;
    is_changed = true;
    next.NewEpoch(&row);
    row.to = row.instead = kNoMember;
    if (waits || row.Has(best)) {
      row.copies.erase(std::find(row.copies.begin(), row.copies.end(), node));
    } else {
      row.copies = {best};
    }
  }
  if (const auto absent = AbsentSince(view, oldest); !absent.empty()) {  // S56
    return absl::FailedPreconditionError(absl::StrCat(
        Quoted(absent.front()),
        " is down, and may have newer copies of the lost shards, so nothing "
        "was changed; ",
        kForAnAbsentNode));
  }
  if (own > 0) {
    return Acceptance{
        is_changed ? std::optional(std::move(next)) : std::nullopt,
        !table.IsLive(node)};
  }
  if (!better.empty())
    return BetterCopyError(id, better.begin()->first, better.begin()->second);
  return absl::FailedPreconditionError(absl::StrCat(
      "no shard waits for ", Quoted(id),
      ", so nothing was changed; accept a disk only once `trivet shards "
      "status` says that shards wait for its node"));
}

void AddBestCopyNotes(const ClusterView& view,
                      std::vector<ShardReport::Note>* notes) {
  const ShardTable& table = *view.table;
  const Remains remains(view);
  std::map<std::string, size_t> counts;
  std::map<std::string, std::set<std::string>> rivals;
  uint64_t oldest = UINT64_MAX;
  for (size_t shard = 0; shard < table.rows.size(); ++shard) {
    if (!table.IsLost(table.rows[shard])) continue;
    const MemberIndex best = remains.Best(shard, table.rows[shard].leader());
    const std::optional<uint64_t> held = remains.Held(best, shard);
    oldest = std::min(oldest, held.value_or(0));
    if (!held.has_value()) continue;
    ++counts[table.members[best].id];
    remains.AddRivals(shard, best, &rivals[table.members[best].id]);
  }
  for (const auto& [id, count] : counts)
    notes->push_back({id, "best_copy", BestCopyText(count, rivals[id])});
  for (const std::string& id : AbsentSince(view, oldest)) {
    notes->push_back(
        {id, "absent",
         absl::StrCat("is down and no longer listed, but its disk may have "
                      "copies of the waiting shards; ",
                      kForAnAbsentNode)});
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
