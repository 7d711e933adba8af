// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/node/table_queries.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/backoff.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

std::string LayoutText(size_t shards, bool begin_anew) {
  return absl::StrCat("shards=", shards, " begin_anew=", begin_anew);
}

}  // namespace

MovePart PartInMoves(const ShardTable& table, MemberIndex me) {
  MovePart part = MovePart::kNoMoves;
  for (const ShardRow& row : table.rows) {
    if (!table.IsLive(row.to)) continue;
    if (me == (row.is_offered() ? row.leader() : row.to))
      return MovePart::kAwaitsPeer;
    const bool acts = me == row.leader() || me == row.to;
    part = std::max(part, acts ? MovePart::kActs : MovePart::kBystander);
  }
  return part;
}

absl::Status CheckLayout(const ShardOptions& options, const ShardTable& table) {
  const std::string has = LayoutText(table.rows.size(), table.begin_anew);
  const std::string wanted = LayoutText(options.shards, options.begin_anew);
  if (has != wanted) {
    return absl::FailedPreconditionError(
        absl::StrCat("it has ", has, ", but the options say ", wanted,
                     "; these cannot change, so use the table's"));
  }
  if (table.replicas >= options.min_copies &&
      table.replicas <= options.replicas)
    return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "it has replicas=", table.replicas, ", but the options say min_copies=",
      options.min_copies, " replicas=", options.replicas,
      "; start the node with a range that includes the table's number. `trivet "
      "shards set-copies` changes that number"));
}

void AddAffected(const ShardTable& before, const ShardTable& after,
                 std::set<std::string>* ids) {
  for (size_t shard = 0; shard < after.rows.size(); ++shard) {
    const ShardRow& old = before.rows[shard];
    const ShardRow& row = after.rows[shard];
    if (old.epoch == row.epoch && old.is_moving() == row.is_moving() &&
        before.LiveCopies(old) == after.LiveCopies(row))
      continue;
    for (const MemberIndex copy : row.copies) {
      if (after.IsLive(copy)) ids->insert(after.members[copy].id);
    }
    if (after.IsLive(row.to)) ids->insert(after.members[row.to].id);
    if (before.IsLive(old.instead)) ids->insert(before.members[old.instead].id);
  }
}

size_t AvailableNodes(const ShardTable& table, const ShardRow& row) {
  size_t count = 0;
  for (size_t i = 0; i < table.members.size(); ++i) {
    const auto node = static_cast<MemberIndex>(i);
    if (table.IsLive(node) && (row.Has(node) || table.members[i].weight > 0))
      ++count;
  }
  return count;
}

size_t CountSends(const ShardTable& table, MemberIndex leader) {
  size_t sends = 0;
  for (const ShardRow& row : table.rows)
    sends += row.is_moving() && row.leader() == leader ? 1U : 0U;
  return sends;
}

MemberIndex ChooseSpare(const ShardTable& table, size_t shard) {
  const ShardRow& row = table.rows[shard];
  std::vector<MemberIndex> spares;
  for (size_t i = 0; i < table.members.size(); ++i) {
    const auto node = static_cast<MemberIndex>(i);
    if (table.IsLive(node) && table.members[i].weight > 0 && !row.Has(node))
      spares.push_back(node);
  }
  if (spares.empty()) return kNoMember;
  return spares[SplitMix64::Mix(row.epoch + shard) % spares.size()];
}

bool OthersCanTakeWrites(const ShardOptions& options, const ShardTable& table,
                         MemberIndex me) {
  std::set<MemberIndex> holders;
  for (const ShardRow& row : table.rows) {
    for (const MemberIndex copy : row.copies) {
      if (copy != me && table.IsLive(copy)) holders.insert(copy);
    }
    if (holders.size() >= options.min_copies) return true;
  }
  return options.min_copies <= 1;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
