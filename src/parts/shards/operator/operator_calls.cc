// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/operator/operator_calls.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "src/internal/status.h"
#include "src/parts/shards/operator/acceptance.h"
#include "src/parts/shards/operator/cluster_view.h"
#include "src/parts/shards/operator/report.h"
#include "src/parts/shards/operator/stop_check.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "trivet/host/executor.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

// SetDrained writes a node's status register, and can conflict with the node's
// own writes of that register. A node makes only a few such writes in a row, so
// this many attempts are enough.
constexpr int kDrainAttempts = 16;

template <typename Value>
absl::StatusOr<Value> Decoded(
    const std::string& key, const absl::StatusOr<VersionedValue>& stored,
    absl::StatusOr<Value> (*decode)(const VersionedValue&)) {
  absl::StatusOr<Value> value = stored.ok() ? decode(*stored) : stored.status();
  if (!value.ok()) return OfRegister(key, value.status());
  return value;
}

void ReadNotes(const ClusterStore& store, ClusterView view,
               VersionedStore::Done<ShardReport> done) {
  std::vector<std::string> keys;
  for (const ShardMember& member : view.table->members)
    keys.push_back(StatusKey(store.name, member.id));
  keys.push_back(ZonesKey(store.name));
  store.ReadAll(keys, [keys, view = std::move(view), done = std::move(done)](
                          const ClusterStore::Values& values) mutable {
    std::vector<absl::StatusOr<NodeStatus>> statuses;
    for (size_t i = 0; i + 1 < keys.size(); ++i)
      statuses.push_back(Decoded(keys[i], values[i], DecodeStatus));
    const auto zones = Decoded(keys.back(), values.back(), DecodeZones);
    ShardReport report = Summarize(*view.table, zones.value_or(NodeZones()));
    AddHead(view.head, &report);
    report.notes = NotesOf(*view.table, statuses, zones);
    if (!view.table->begin_anew) AddBestCopyNotes(view, &report.notes);
    std::move(done)(std::move(report));
  });
}

absl::Status CheckMayHaveCopies(const ClusterView& view, uint32_t copies) {
  const ShardTable& table = *view.table;
  for (const ShardRow& row : table.rows) {
    if (!row.is_moving() && table.LiveCopies(row) == row.copies.size())
      continue;
    return absl::FailedPreconditionError(
        "shards are moving, or have copies on dead nodes; try again once "
        "`trivet shards status` shows neither");
  }
  for (const ShardMember& member : table.members) {
    if (member.session == 0) continue;
    const NodeAnswer* const answer = view.AnswerOf(member);
    if (answer == nullptr) {
      return absl::FailedPreconditionError(
          absl::StrCat(Quoted(member.id),
                       " has not reported its options; try again if it is ",
                       "restarting, and otherwise check its Health()"));
    }
    if (copies >= answer->min_copies && copies <= answer->replicas) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        Quoted(member.id), " has min_copies=", answer->min_copies,
        " replicas=", answer->replicas, ", which does not include ", copies,
        "; first restart each node with a range that includes both ",
        table.replicas, " and ", copies));
  }
  return absl::OkStatus();
}

}  // namespace

void OperatorCalls::Diagnose(VersionedStore::Done<ShardReport> done) const {
  ReadTable([calls = *this,
             done = std::move(done)](absl::StatusOr<ClusterView> view) mutable {
    if (!view.ok()) return std::move(done)(view.status());
    if (view->head.alarm != 0) {
      ShardReport report = Summarize(view->table.value_or(ShardTable()), {});
      AddHead(view->head, &report);
      return std::move(done)(std::move(report));
    }
    if (!view->table.ok())
      return std::move(done)(OfTable(calls.name, view->table.status()));
    const Ids ids = !view->table->begin_anew && view->table->LossDigest() != 0
                        ? NodesToAccept(*view)
                        : Ids();
    const ClusterView without_nodes = *view;
    calls.ReadNodes(*std::move(view), ids,
                    [calls, without_nodes, done = std::move(done)](
                        const absl::StatusOr<ClusterView>& full) mutable {
                      ReadNotes(calls, full.value_or(without_nodes),
                                std::move(done));
                    });
  });
}

void OperatorCalls::AcceptDisk(const std::string& id, Done done) const {
  ReadTrusted(
      NodesToAccept, [calls = *this, id, done = std::move(done)](
                         const absl::StatusOr<ClusterView>& view) mutable {
        const absl::StatusOr<Acceptance> plan =
            view.ok() ? PlanAcceptance(*view, id) : view.status();
        if (!plan.ok()) return std::move(done)(plan.status());
        std::vector<RegisterWrite> table;
        if (plan->table.has_value())
          table.push_back(
              {calls.name, view->version, EncodeShardTable(*plan->table)});
        // Accept the disk by setting a flag in the node's stored mark. A node
        // increments its mark regularly, but not while it waits with an
        // outdated disk. So if this write conflicts, the node has meanwhile
        // returned with its latest disk, and the command must fail.
        std::vector<RegisterWrite> mark;
        if (plan->needs_mark) {
          DiskCounter accepted = view->Node(id).mark;
          accepted.is_accepted = true;
          mark.push_back({DiskCounterKey(calls.name, id),
                          view->Node(id).counter_version,
                          EncodeDiskCounter(accepted)});
        }
        calls.WriteAll(std::move(table), [calls, mark, done = std::move(done)](
                                             absl::Status status) mutable {
          if (!status.ok()) return std::move(done)(std::move(status));
          calls.WriteAll(std::move(mark), std::move(done));
        });
      });
}

void OperatorCalls::SetDrained(const std::string& id, bool is_drained,
                               Done done) const {
  ReadTable([calls = *this, id, is_drained,
             done = std::move(done)](absl::StatusOr<ClusterView> read) mutable {
    if (!read.ok()) return std::move(done)(read.status());
    if (!read->table.ok())
      return std::move(done)(OfTable(calls.name, read->table.status()));
    const std::string key = StatusKey(calls.name, id);
    const auto order =
        [=, table = *std::move(read->table)](
            const VersionedValue& stored) -> absl::StatusOr<std::string> {
      absl::StatusOr<NodeStatus> status = DecodeStatus(stored);
      if (!status.ok()) return OfRegister(key, status.status());
      // A node that was drained and stopped is no longer in the table, but it
      // still has a status register. So an id is unknown only if it has
      // neither.
      const MemberIndex node = table.Find(id);
      if (node == kNoMember && stored.version == 0)
        return UnknownNodeError(table, id);
      if (is_drained && table.IsLive(node) &&
          !status->IsOf(table.members[node].session)) {
        return absl::FailedPreconditionError(absl::StrCat(
            Quoted(id), " has not reported its status, so it takes no orders; ",
            "try again if it is restarting, or call SetWeight in it"));
      }
      status->drain =
          is_drained ? NodeStatus::Drain::kLasting : NodeStatus::Drain::kNone;
      return EncodeStatus(*status);
    };
    calls.Modify(key, kDrainAttempts, order, std::move(done));
  });
}

void OperatorCalls::SetCopies(uint32_t copies, Executor* executor,
                              absl::Duration timeout, Done done) const {
  if (absl::Status valid =
          CheckLimit("the number of copies", copies, 1, kReplicasMax);
      !valid.ok())
    return std::move(done)(std::move(valid));
  ReadTable([calls = *this, copies, executor, timeout, done = std::move(done)](
                const absl::StatusOr<ClusterView>& view) mutable {
    if (!view.ok()) return std::move(done)(view.status());
    if (!view->table.ok() || view->table->begin_anew ||
        copies >= view->table->replicas)
      return calls.WriteCopies(copies, std::move(done));
    // Before lowering the number of copies, check that all listed copies exist.
    // Otherwise a shard's remaining copy could be on a node that has just died.
    CheckAllCopiesExist(
        calls, executor, timeout,
        [calls, copies, done = std::move(done)](absl::Status proof) mutable {
          if (!proof.ok()) return std::move(done)(std::move(proof));
          calls.WriteCopies(copies, std::move(done));
        });
  });
}

void OperatorCalls::WriteCopies(uint32_t copies, Done done) const {
  const auto members = [](const ClusterView& view) {
    return MembersOf(*view.table);
  };
  ReadTrusted(members, [calls = *this, copies, done = std::move(done)](
                           const absl::StatusOr<ClusterView>& view) mutable {
    if (!view.ok() || view->table->replicas == copies)
      return std::move(done)(view.status());
    if (absl::Status status = CheckMayHaveCopies(*view, copies); !status.ok())
      return std::move(done)(std::move(status));
    ShardTable next = *view->table;
    next.replicas = copies;
    for (ShardRow& row : next.rows) {
      // Give the first row a new epoch even if its copies do not change. If the
      // table is ever lost, `trivet shards recover` rebuilds it from the tables
      // on the nodes' disks. That command takes the number of copies from the
      // table with the highest epoch, so this table must have a higher epoch
      // than the previous table.
      if (row.copies.size() > copies || &row == next.rows.data())
        next.NewEpoch(&row);
      row.copies.resize(std::min<size_t>(row.copies.size(), copies));
    }
    calls.WriteAll({{calls.name, view->version, EncodeShardTable(next)}},
                   std::move(done));
  });
}

void OperatorCalls::Create(const ShardOptions& options, Done done) const {
  if (absl::Status valid = options.Validate(); !valid.ok())
    return std::move(done)(std::move(valid));
  // The encoded table grows with the store's version numbers. Check its size
  // for a very large version, because the table may later move to a store whose
  // versions are timestamps in microseconds.
  constexpr uint64_t kLargeVersion = uint64_t{1} << 52;
  if (const absl::Status fits = CheckRecordFits(options, {}, kLargeVersion);
      !fits.ok()) {
    return std::move(done)(
        OfTable(name, absl::InvalidArgumentError(
                          absl::StrCat(fits.message(), "; use fewer shards"))));
  }
  ReadTable([calls = *this, value = EncodeShardTable(NewShardTable(options)),
             done = std::move(done)](
                const absl::StatusOr<ClusterView>& view) mutable {
    if (!view.ok()) return std::move(done)(view.status());
    const bool was_interrupted =
        view->table.ok() && EncodeShardTable(*view->table) == value;
    if (view->head_version != 0 || (view->version != 0 && !was_interrupted)) {
      return std::move(done)(OfTable(
          calls.name,
          absl::AlreadyExistsError(
              "its cluster exists already, so nothing was changed; see `trivet "
              "shards status`, or choose another name")));
    }
    const uint64_t cluster = RandomSeed() | 1U;
    calls.WriteAll(
        {{calls.name, view->version, value}},
        [calls, cluster, done = std::move(done)](absl::Status status) mutable {
          if (!status.ok()) return std::move(done)(std::move(status));
          calls.WriteAll(
              {{HeadKey(calls.name), 0, EncodeHead({cluster, cluster})}},
              [done = std::move(done)](absl::Status head) mutable {
                // This write creates TABLE/head, which holds the cluster's id.
                // A conflict is harmless. It means that a node has seen the new
                // table, and has created that register first.
                std::move(done)(absl::IsAborted(head) ? absl::OkStatus()
                                                      : std::move(head));
              });
        });
  });
}

void OperatorCalls::Modify(const std::string& key, int attempts, Change change,
                           Done done) const {
  store->Get(key, [calls = *this, key, attempts, change = std::move(change),
                   done = std::move(done)](
                      const absl::StatusOr<VersionedValue>& stored) mutable {
    absl::StatusOr<std::string> value =
        stored.ok() ? change(*stored) : stored.status();
    if (!value.ok()) return std::move(done)(Unmarked(value.status()));
    calls.store->CompareAndSet(
        key, stored->version, *std::move(value),
        [calls, key, attempts, change = std::move(change),
         done =
             std::move(done)](const absl::StatusOr<uint64_t>& version) mutable {
          if (!absl::IsAborted(version.status()))
            return std::move(done)(Unmarked(version.status()));
          if (attempts > 1) {
            return calls.Modify(key, attempts - 1, std::move(change),
                                std::move(done));
          }
          std::move(done)(OfRegister(
              key, absl::AbortedError("its node changed it meanwhile; look at "
                                      "the status before you try again")));
        });
  });
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
