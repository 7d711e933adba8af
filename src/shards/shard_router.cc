// SPDX-License-Identifier: Apache-2.0

#include "trivet/shards/shard_router.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/plain_mutex.h"
#include "src/shards/key_hash.h"
#include "src/shards/shard_table.h"
#include "src/shards/table_format.h"
#include "trivet/host/versioned_store.h"
#include "trivet/shards/shard_host.h"

namespace trivet {
inline namespace v0_1 {

struct ShardRouter::State {
  void OnRead(const absl::StatusOr<VersionedValue>& stored) {
    absl::StatusOr<internal::ShardTable> read =
        stored.ok() ? internal::DecodeShardTable(*stored) : stored.status();
    std::vector<absl::AnyInvocable<void() &&>> callbacks;
    {
      const internal::PlainLock lock(&mu);
      health = internal::OfTable(name, read.status());
      if (read.ok()) table = *std::move(read);
      callbacks.swap(waiting);
    }
    for (auto& done : callbacks) std::move(done)();
  }

  const internal::ShardTable& Table() const ABSL_SHARED_LOCKS_REQUIRED(mu) {
    return table;
  }

  VersionedStore* store = nullptr;
  std::string name;
  internal::PlainMutex mu;
  internal::ShardTable table ABSL_GUARDED_BY(mu);
  absl::Status health ABSL_GUARDED_BY(mu) =
      absl::UnavailableError("no table has been read; call Refresh");
  std::vector<absl::AnyInvocable<void() &&>> waiting ABSL_GUARDED_BY(mu);
};

ShardRouter::ShardRouter(VersionedStore* store, std::string table)
    : state_(std::make_shared<State>()) {
  state_->store = store;
  state_->name = std::move(table);
}

ShardRouter::Route ShardRouter::Find(std::string_view key) const {
  const internal::PlainLock lock(&state_->mu);
  const internal::ShardTable& table = state_->Table();
  if (table.rows.empty()) return {};
  const internal::MemberIndex leader = table.NextLeader(
      table.rows[internal::ShardOfKey(key, table.rows.size())]);
  return {leader == internal::kNoMember ? "" : table.members[leader].id,
          table.version};
}

ShardReport ShardRouter::Report() const {
  const internal::PlainLock lock(&state_->mu);
  const internal::ShardTable& table = state_->Table();
  ShardReport report = {
      table.version, table.rows.size(), table.replicas, {}, {}, {}};
  for (const internal::ShardMember& member : table.members)
    report.nodes.push_back({member.id, member.weight, member.session != 0});
  for (ShardId shard = 0; shard < table.rows.size(); ++shard) {
    const internal::ShardRow& row = table.rows[shard];
    for (const internal::MemberIndex copy : row.copies)
      ++report.nodes[copy].copies;
    if (!row.copies.empty()) ++report.nodes[row.leader()].leads;
    if (row.is_moving())
      report.moves.push_back(
          {shard, table.members[row.leader()].id, table.members[row.to].id});
    if (const size_t live = table.LiveCopies(row); live < table.replicas)
      report.short_of_copies[shard] = live;
  }
  std::sort(report.nodes.begin(), report.nodes.end(),
            [](const auto& a, const auto& b) { return a.id < b.id; });
  return report;
}

void ShardRouter::Refresh(absl::AnyInvocable<void() &&> done) {
  {
    const internal::PlainLock lock(&state_->mu);
    state_->waiting.push_back(std::move(done));
    if (state_->waiting.size() > 1) return;
  }
  state_->store->Get(
      state_->name,
      [state = state_](const absl::StatusOr<VersionedValue>& stored) {
        state->OnRead(stored);
      });
}

absl::Status ShardRouter::Health() const {
  const internal::PlainLock lock(&state_->mu);
  return state_->health;
}

}  // namespace v0_1
}  // namespace trivet
