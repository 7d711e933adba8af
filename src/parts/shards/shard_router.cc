// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/shards/shard_router.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/parts/shards/message_text.h"
#include "src/parts/shards/operator/cluster_view.h"
#include "src/parts/shards/operator/operator_calls.h"
#include "src/parts/shards/operator/report.h"
#include "src/parts/shards/operator/stop_check.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/key_hash.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "trivet/host/executor.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

struct ShardRouter::State {
  void OnRead(absl::StatusOr<internal::ClusterView> read) {
    std::vector<absl::AnyInvocable<void() &&>> callbacks;
    {
      const internal::MutexLock lock(&mu);
      health = read.ok() ? internal::OfTable(calls.name, Adopt(*read))
                         : read.status();
      callbacks.swap(waiting);
    }
    for (auto& done : callbacks) std::move(done)();
  }

  // Moves the shard table and the head out of `view` into this object. Returns
  // an error if the table must not be used for routing.
  absl::Status Adopt(internal::ClusterView& view)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    head = std::move(view.head);
    if (cluster == 0) cluster = head.cluster;
    if (head.alarm != 0 || head.cluster != cluster) table = {};  // S38
    if (head.cluster != cluster) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the store no longer has cluster ", internal::ClusterText(cluster),
          "; see `trivet shards status`. For a cluster that was created anew, "
          "make a new router"));
    }
    if (head.alarm != 0)
      return absl::DataLossError(internal::AlarmText(head.cause));
    if (!view.table.ok()) return view.table.status();
    table = *std::move(view.table);
    return absl::OkStatus();
  }

  const internal::ShardTable& Table() const ABSL_SHARED_LOCKS_REQUIRED(mu) {
    return table;
  }

  internal::OperatorCalls calls;
  internal::Mutex mu;
  internal::ShardTable table ABSL_GUARDED_BY(mu);
  internal::ClusterHead head ABSL_GUARDED_BY(mu);
  // The id of the cluster that this router found first in the store, or 0. The
  // router refuses the table of any other cluster.
  uint64_t cluster ABSL_GUARDED_BY(mu) = 0;
  absl::Status health ABSL_GUARDED_BY(mu) =
      absl::UnavailableError("no table has been read; call Refresh");
  std::vector<absl::AnyInvocable<void() &&>> waiting ABSL_GUARDED_BY(mu);
};

ShardRouter::ShardRouter(VersionedStore* store, std::string table)
    : state_(std::make_shared<State>()) {
  state_->calls = {{store, std::move(table)}};
}

ShardRouter::Route ShardRouter::Find(std::string_view key) const {
  const internal::MutexLock lock(&state_->mu);
  const internal::ShardTable& table = state_->Table();
  if (table.rows.empty()) return {};
  const internal::MemberIndex leader = table.NextLeader(
      table.rows[internal::ShardOfKey(key, table.rows.size())]);
  return {leader == internal::kNoMember ? "" : table.members[leader].id,
          table.version};
}

std::optional<ShardId> ShardRouter::ShardOf(std::string_view key) const {
  const internal::MutexLock lock(&state_->mu);
  const size_t shards = state_->Table().rows.size();
  if (shards == 0) return std::nullopt;
  return internal::ShardOfKey(key, shards);
}

std::vector<ShardRouter::Copy> ShardRouter::CopiesOf(ShardId shard) const {
  const internal::MutexLock lock(&state_->mu);
  const internal::ShardTable& table = state_->Table();
  std::vector<Copy> copies;
  if (shard >= table.rows.size()) return copies;
  const internal::ShardRow& row = table.rows[shard];
  for (const internal::MemberIndex copy : row.copies) {
    copies.insert(copy == table.NextLeader(row) ? copies.begin() : copies.end(),
                  {table.members[copy].id, table.IsLive(copy)});
  }
  return copies;
}

ShardReport ShardRouter::Report() const {
  const internal::MutexLock lock(&state_->mu);
  ShardReport report = internal::Summarize(state_->Table(), {});
  internal::AddHead(state_->head, &report);
  return report;
}

void ShardRouter::Refresh(absl::AnyInvocable<void() &&> done) {
  {
    const internal::MutexLock lock(&state_->mu);
    state_->waiting.push_back(std::move(done));
    if (state_->waiting.size() > 1) return;
  }
  state_->calls.ReadTable(
      [state = state_](absl::StatusOr<internal::ClusterView> read) {
        state->OnRead(std::move(read));
      });
}

void ShardRouter::Diagnose(VersionedStore::Done<ShardReport> done) const {
  state_->calls.Diagnose(std::move(done));
}

void ShardRouter::AcceptDisk(const std::string& id, Done done) const {
  state_->calls.AcceptDisk(id, std::move(done));
}

void ShardRouter::SetDrained(const std::string& id, bool is_drained,
                             Done done) const {
  state_->calls.SetDrained(id, is_drained, std::move(done));
}

void ShardRouter::Create(const ShardOptions& options, Done done) const {
  ShardOptions named = options;
  named.table = state_->calls.name;
  state_->calls.Create(named, std::move(done));
}

void ShardRouter::Recover(const RecoverOptions& options, Executor* executor,
                          absl::Duration timeout,
                          VersionedStore::Done<ShardReport> done) const {
  state_->calls.Recover(options, executor, timeout, std::move(done));
}

void ShardRouter::CanStop(const std::string& id, Executor* executor,
                          absl::Duration timeout, Done done) const {
  internal::CheckCanStop(state_->calls, id, executor, timeout, std::move(done));
}

void ShardRouter::SetCopies(uint32_t copies, Executor* executor,
                            absl::Duration timeout, Done done) const {
  state_->calls.SetCopies(copies, executor, timeout, std::move(done));
}

absl::Status ShardRouter::Health() const {
  const internal::MutexLock lock(&state_->mu);
  return state_->health;
}

TRIVET_NAMESPACE_END
}  // namespace trivet
