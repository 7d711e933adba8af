// SPDX-License-Identifier: Apache-2.0

#include "tests/parts/shards/sim/audit.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "tests/parts/shards/balance.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
namespace {

using internal::ShardRow;
using internal::ShardTable;

uint64_t SessionOf(const ShardTable& table, const std::string& id) {
  return table.IsLive(table.Find(id)) ? table.members[table.Find(id)].session
                                      : 0;
}

}  // namespace

absl::StatusOr<uint64_t> ShardAudit::CompareAndSet(const std::string& writer,
                                                   uint64_t expected,
                                                   const std::string& value,
                                                   bool writer_runs) {
  if (expected != stored.version) return absl::AbortedError("another version");
  stored = {value, expected + 1 + expected % 3};  // etcd's versions have gaps.
  auto next = internal::DecodeShardTable(stored);
  if (!next.ok()) {
    violations.Add("Table", writer + " wrote an invalid table");
    return stored.version;
  }
  if (writer == kOperator) {
    OnRecovered(*std::move(next));
    return stored.version;
  }
  if (store != Store::kTrue) {
    violations.Add("Believed",
                   writer + " changed a table that is not the true one");
    return stored.version;
  }
  const ShardTable before = std::exchange(table, *std::move(next));
  const bool enters = SessionOf(table, writer) != 0 &&
                      SessionOf(before, writer) != SessionOf(table, writer);
  if (enters) OnEnter(writer, before, writer_runs);
  for (ShardId shard = 0; shard < before.rows.size(); ++shard) {
    CheckChange(writer, before, shard, enters);
    CheckCopies(shard);
  }
  return stored.version;
}

void ShardAudit::CheckHeadWrite(const std::string& writer) {
  if (store != Store::kForeign) return;
  store = Store::kFalse;
  if (writer != kOperator)
    violations.Add("Foreign", writer + " changed the head of another cluster");
}

void ShardAudit::OnRecovered(ShardTable next) {
  table = std::move(next);
  store = Store::kTrue;
  // An epoch that was stored but never opened may be used again.
  for (auto at = epochs_.begin(); at != epochs_.end();)
    at = at->first.second > highest_opened_ ? epochs_.erase(at) : std::next(at);
  for (ShardId shard = 0; shard < table.rows.size(); ++shard) {
    const ShardRow& row = table.rows[shard];
    if (row.epoch <= highest_opened_ ||
        (row.copies.empty() && !acknowledged_[shard].empty()))
      violations.Add("Recovered", absl::StrCat("shard ", shard,
                                               " has an old epoch or no copy: ",
                                               Describe()));
    epochs_[{shard, row.epoch}] = table.IdsOf(row);
    CheckCopies(shard);
  }
}

void ShardAudit::OnEnter(const std::string& id, const ShardTable& before,
                         bool process_runs) {
  for (ShardId shard = 0; shard < before.rows.size(); ++shard) {
    CheckCopies(shard);  // Forgets a shard whose only copies were in memory.
    const ShardRow& row = before.rows[shard];
    if (accepted.count(id) > 0 && row.Has(before.Find(id)) &&
        before.IsLost(row))
      counters["shards given up"] += acknowledged_.erase(shard);
  }
  // A late write says nothing about the disk that is there now.
  if (!process_runs) return;
  wiped.erase(id);
  entered_with_[id] = mounted[id];
  if (!internal::DecodeDiskCounter(MarkOf(id))->is_accepted) accepted.erase(id);
}

void ShardAudit::Mount(const std::string& id, uint64_t serial) {
  mounted[id] = serial;
  wiped.insert(id);
  if (entered_with_[id] == serial) wiped.erase(id);
  ++counters["disks changed"];
}

bool ShardAudit::NeedsAcceptance(const std::string& id) const {
  // An accepted disk supersedes the good one, even if it never entered.
  const auto is_refused = [&](const std::string& copy) {
    return wiped.count(copy) + accepted.count(copy) > 0;
  };
  return std::any_of(table.rows.begin(), table.rows.end(),
                     [&](const ShardRow& row) {
                       const std::vector<std::string> ids = table.IdsOf(row);
                       return row.Has(table.Find(id)) &&
                              std::all_of(ids.begin(), ids.end(), is_refused);
                     });
}

VersionedValue& ShardAudit::MarkOf(const std::string& id) {
  return registers[internal::DiskCounterKey("shards", id)];
}

void ShardAudit::CheckChange(const std::string& writer,
                             const ShardTable& before, ShardId shard,
                             bool enters) {
  const ShardRow& old = before.rows[shard];
  const ShardRow& row = table.rows[shard];
  const auto was = before.IdsOf(old);
  const auto is = table.IdsOf(row);
  const auto require = [&](bool holds, const char* rule) {
    if (!holds)
      violations.Add(rule, absl::StrCat(writer, " changed shard ", shard, ": ",
                                        Describe()));
  };
  require(epochs_.emplace(std::pair(shard, row.epoch), is).first->second == is,
          "Epoch");
  if (was.empty()) return;
  const bool held = old.Has(before.Find(writer));
  const bool all_dead = std::all_of(
      was.begin(), was.end(),
      [&](const std::string& id) { return SessionOf(table, id) == 0; });
  if (table.begin_anew && all_dead) return;
  require(is == was || held, "S3");
  // A leader may step back for its receiver, if it stays a copy.
  const bool steps_back =
      was[0] == writer && row.Has(table.Find(writer)) && old.is_moving() &&
      is[0] == before.members[old.to].id && !row.is_moving();
  // With three replicas, it may also pass the lead to one of its followers.
  const bool passes =
      was[0] == writer && table.replicas == 3 && is[0] != writer &&
      std::is_permutation(is.begin(), is.end(), was.begin(), was.end());
  const bool has_no_data = is_stateless && was[0] == writer &&
                           old.is_moving() &&
                           is[0] == before.members[old.to].id;
  if (passes) ++counters["leads passed"];
  require(is[0] == was[0] || is[0] == writer || enters || steps_back ||
              passes || has_no_data,
          "S2");
  require(!old.is_moving() || row.is_moving() || row.epoch > old.epoch, "S6");
  require(!old.is_offered() || row.is_offered() || held, "S9");
  require(!enters || !held || row.epoch > old.epoch, "S12");
  if (is != was) ++counters["changes of copies"];
}

void ShardAudit::Acknowledge(ShardId shard, const std::string& key,
                             uint64_t value) {
  uint64_t& floor = acknowledged_[shard][key];
  floor = std::max(floor, value);
  CheckCopies(shard);
}

void ShardAudit::CheckCopies(ShardId shard) {
  bool any_intact = false;
  for (const std::string& id : in_database ? std::vector<std::string>{kDatabase}
                                           : table.IdsOf(table.rows[shard])) {
    if (wiped.count(id) > 0) continue;
    any_intact = true;
    Rows& rows = disks[id][shard];
    for (const auto& [key, value] : acknowledged_[shard]) {
      if (rows[key] < value)
        violations.Add("Lost", absl::StrCat(id, " has ", key, "=", rows[key],
                                            ", not ", value, ", in shard ",
                                            shard, ": ", Describe()));
    }
  }
  if (!any_intact && !has_marks)
    counters["shards with all disks wiped"] += acknowledged_.erase(shard);
}

void ShardAudit::CheckOpen(const std::string& node, const ShardStamp& stamp,
                           const std::vector<std::string>& copies) {
  highest_opened_ = std::max(highest_opened_, stamp.epoch);
  const std::vector<std::string>& listed = epochs_[{stamp.shard, stamp.epoch}];
  if (listed == copies) return;
  for (size_t follower = 1; follower < listed.size(); ++follower) {
    std::vector<std::string> partial = listed;
    partial.erase(partial.begin() + static_cast<ptrdiff_t>(follower));
    if (node != listed[0] || partial != copies) continue;
    ++counters["partial opens"];
    return;
  }
  violations.Add("Invented", "a node opened an epoch that was never stored");
}

void ShardAudit::CheckLeader(const std::string& node, ShardId shard) {
  if (table.rows[shard].leader() != table.Find(node))
    violations.Add("OneLeader", absl::StrCat(node, " serves shard ", shard,
                                             ": ", Describe()));
}

bool ShardAudit::IsSettled() const {
  return !table.rows.empty() &&
         std::all_of(table.rows.begin(), table.rows.end(),
                     [&](const ShardRow& row) {
                       return !row.is_moving() &&
                              table.LiveCopies(row) == table.replicas;
                     });
}

bool ShardAudit::IsBalanced() const {
  for (const internal::ShardMember& member : table.members) {
    if (member.session == 0) return false;
  }
  return trivet::IsBalanced(table);
}

std::string ShardAudit::Describe() const {
  std::string text;
  for (const internal::ShardMember& member : table.members)
    absl::StrAppend(&text, member.id, member.weight,
                    member.session == 0 ? "(dead) " : " ");
  for (const ShardRow& row : table.rows) {
    absl::StrAppend(&text, "|", absl::StrJoin(table.IdsOf(row), ""),
                    row.is_moving() ? ">" + table.members[row.to].id : "");
  }
  return text;
}

}  // namespace trivet
