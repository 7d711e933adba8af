// SPDX-License-Identifier: Apache-2.0
//
// The check reads a ClusterView repeatedly, until the mark of each peer that
// shares a shard with the node has risen.

#include "src/parts/shards/operator/stop_check.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/parts/shards/message_text.h"
#include "src/parts/shards/operator/cluster_view.h"
#include "src/parts/shards/operator/report.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

constexpr absl::Duration kStopCheckPoll = absl::Milliseconds(250);

bool Concerns(const ShardTable& table, const ShardRow& row,
              const std::string& id) {
  return id.empty() || row.Has(table.Find(id));
}

// Returns the other nodes that share a shard with the node `id`. Each node maps
// to the highest epoch of the shards that the two nodes share. If `id` is
// empty, all shards count as shared.
std::map<std::string, uint64_t> PeersOf(const ShardTable& table,
                                        const std::string& id) {
  std::map<std::string, uint64_t> peers;
  for (const ShardRow& row : table.rows) {
    if (!Concerns(table, row, id)) continue;
    for (const std::string& peer : table.IdsOf(row))
      peers[peer] = std::max(peers[peer], row.epoch);
  }
  // If the table lists no copy on the node `id`, the table could be outdated.
  // So treat all nodes with copies as peers. Each peer reports the newest table
  // that it has seen, so the check can tell whether this table is outdated.
  if (peers.empty() && !id.empty()) peers = PeersOf(table, "");
  peers.erase(id);
  return peers;
}

absl::Status CheckCopies(const ClusterView& view, const std::string& id) {
  const ShardTable& table = *view.table;
  if (id.empty()) return absl::OkStatus();
  const MemberIndex node = table.Find(id);
  // A dead node without shards is no longer in the table. So an id is unknown
  // only if no process has ever published its state under that id.
  if (node == kNoMember && view.Node(id).answer.process == 0)
    return UnknownNodeError(table, id);
  if (table.LossDigest() != 0) {
    return absl::FailedPreconditionError(
        "shards have no live copy, and any disk may have what is left of them; "
        "see `trivet shards status`");
  }
  size_t short_of_copies = 0;
  for (const ShardRow& row : table.rows) {
    if (!table.IsLive(node) && table.replicas > 1 &&
        table.LiveCopies(row) == 1) {
      return absl::FailedPreconditionError(
          "it is down while shards have only one live copy, and its disk may "
          "have their second; start it, or wait until they are rebuilt");
    }
    if (!row.Has(node)) continue;
    if (table.replicas == 1) {
      return absl::FailedPreconditionError(
          "it has the only copy of its shards; drain it first");
    }
    if (table.LiveCopies(row) < table.replicas || row.is_offered())
      ++short_of_copies;
  }
  if (short_of_copies == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("it has ", CountText(short_of_copies, "shard"),
                   " with copies that are missing or changing; wait until they "
                   "are rebuilt"));
}

// Fails if a peer has no mark, or reports errors of its ShardHost. The errors
// matter because a rising mark shows only that the peer's disk is there, not
// that the copies on the disk can be read.
absl::Status CheckPeers(const ClusterView& view, const std::string& id) {
  const ShardTable& table = *view.table;
  for (const auto& [peer, epoch] : PeersOf(table, id)) {
    const NodeView& node = view.Node(peer);
    if (node.mark.count == 0 && !node.answer.has_local) {
      return absl::UnimplementedError(Quoted(peer) +
                                      " cannot prove that it has its copies; "
                                      "that needs ShardOptions::local");
    }
    for (const NodeStatus::Note& note : node.status.notes) {
      // A note that names no shard may concern any shard.
      const bool matters = !note.shard.has_value() ||
                           (note.topic == NodeStatus::Topic::kOpenFails &&
                            *note.shard < table.rows.size() &&
                            Concerns(table, table.rows[*note.shard], id));
      if (note.kind == kHostErrorNote && matters)
        return absl::FailedPreconditionError(absl::StrCat(
            "the copies on ", Quoted(peer), " may be damaged: ", note.text));
    }
  }
  return absl::OkStatus();
}

class StopCheck : public std::enable_shared_from_this<StopCheck> {
 public:
  StopCheck(ClusterStore store, std::string id, Executor* executor,
            absl::Duration timeout, ClusterStore::Done done)
      : store_(std::move(store)),
        id_(std::move(id)),
        executor_(executor),
        deadline_(executor->Now() + timeout),
        done_(std::move(done)) {}

  void Read() {
    const auto choose = [id = id_](const ClusterView& view) {
      ClusterStore::Ids ids;
      if (!id.empty()) ids.insert(id);
      for (const auto& [peer, epoch] : PeersOf(*view.table, id))
        ids.insert(peer);
      return ids;
    };
    store_.ReadTrusted(
        choose, [self = shared_from_this()](absl::StatusOr<ClusterView> view) {
          self->OnRead(std::move(view));
        });
  }

 private:
  void OnRead(absl::StatusOr<ClusterView> view) {
    if (!view.ok()) return std::move(done_)(view.status());
    absl::Status status = CheckCopies(*view, id_);
    if (status.ok()) status = CheckPeers(*view, id_);
    if (!status.ok()) return Finish(status);
    if (!first_.table.ok() || HasChanged(*view)) first_ = *view;
    const std::vector<std::string> unproven = UnprovenPeers(*view);
    if (unproven.empty()) return Finish(absl::OkStatus());
    if (executor_->Now() >= deadline_) {
      return Finish(absl::DeadlineExceededError(absl::StrCat(
          NodesText(unproven),
          " gave no proof of having the listed copies. That takes up to twice "
          "`poll`; check those nodes")));
    }
    executor_->PostAt(executor_->Now() + kStopCheckPoll,
                      [self = shared_from_this()] { self->Read(); });
  }

  bool HasChanged(const ClusterView& view) const {
    const ShardTable& before = *first_.table;
    const ShardTable& table = *view.table;
    if (first_.head.era != view.head.era ||
        before.rows.size() != table.rows.size() ||
        first_.nodes.size() != view.nodes.size())
      return true;
    for (size_t shard = 0; shard < table.rows.size(); ++shard) {
      if (Concerns(table, table.rows[shard], id_) &&
          table.rows[shard].epoch != before.rows[shard].epoch)
        return true;
    }
    return false;
  }

  std::vector<std::string> UnprovenPeers(const ClusterView& view) const {
    std::vector<std::string> unproven;
    for (const auto& [peer, epoch] : PeersOf(*view.table, id_)) {
      const NodeView& node = view.Node(peer);
      // Require the mark to rise twice, because a single rise may be the last
      // write of a process that has since died.
      const bool has_risen =
          first_.nodes.count(peer) > 0 &&
          node.mark.count >= first_.Node(peer).mark.count + 2;  // S49
      if (!has_risen || node.floor < epoch) unproven.push_back(peer);
    }
    return unproven;
  }

  void Finish(const absl::Status& status) {
    std::move(done_)(
        absl::IsNotFound(status) || id_.empty()
            ? status
            : WithContext(Quoted(id_) + " must not stop yet", status));
  }

  const ClusterStore store_;
  const std::string id_;  // Empty to check the copies on all nodes.
  Executor* const executor_;
  const MonotonicTime deadline_;
  ClusterStore::Done done_;
  // The first view that was read since the node's shards last changed. The
  // peers' marks must rise above their values in this view.
  ClusterView first_;
};

}  // namespace

void CheckCanStop(const ClusterStore& store, const std::string& id,
                  Executor* executor, absl::Duration timeout,
                  ClusterStore::Done done) {
  if (id.empty())
    return std::move(done)(absl::NotFoundError("the node's id is empty"));
  std::make_shared<StopCheck>(store, id, executor, timeout, std::move(done))
      ->Read();
}

void CheckAllCopiesExist(const ClusterStore& store, Executor* executor,
                         absl::Duration timeout, ClusterStore::Done done) {
  std::make_shared<StopCheck>(store, "", executor, timeout, std::move(done))
      ->Read();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
