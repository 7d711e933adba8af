// SPDX-License-Identifier: Apache-2.0

#include "src/shards/operator_calls.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/shards/message_text.h"
#include "src/shards/node_format.h"
#include "src/shards/report.h"
#include "src/shards/shard_table.h"
#include "src/shards/table_format.h"
#include "trivet/host/versioned_store.h"
#include "trivet/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// A node writes its status at most a few times in a row.
constexpr int kDrainAttempts = 16;

// The reads of the zones and all status registers. The last one to end makes
// the report.
struct Survey {
  void EndRead() {
    if (--reads > 0) return;
    ShardReport report = Summarize(table, zones.value_or(NodeZones()));
    report.notes = NotesOf(table, statuses, zones);
    std::move(done)(std::move(report));
  }

  ShardTable table;
  std::vector<absl::StatusOr<NodeStatus>> statuses;
  absl::StatusOr<NodeZones> zones;
  VersionedStore::Done<ShardReport> done;
  std::atomic<size_t> reads{1};  // That of the zones starts last.
};

absl::Status UnknownNodeError(const ShardTable& table, const std::string& id) {
  std::vector<std::string> ids;
  ids.reserve(table.members.size());
  for (const ShardMember& member : table.members) ids.push_back(member.id);
  std::sort(ids.begin(), ids.end());
  return absl::NotFoundError(absl::StrCat("the table has no node ", Quoted(id),
                                          "; its nodes are ", NodesText(ids)));
}

absl::Status CheckIsAwaited(const ShardTable& table, const std::string& id) {
  const MemberIndex node = table.Find(id);
  if (node == kNoMember) return UnknownNodeError(table, id);
  for (const ShardRow& row : table.rows) {
    if (row.Has(node) && table.IsLost(row)) return absl::OkStatus();
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "no shard waits for ", Quoted(id),
      ", so nothing was changed; accept a disk only once `trivet shards "
      "status` says that shards wait for its node"));
}

}  // namespace

void OperatorCalls::Diagnose(VersionedStore::Done<ShardReport> done) const {
  ReadTable([calls = *this,
             done = std::move(done)](absl::StatusOr<ShardTable> table) mutable {
    if (!table.ok()) return std::move(done)(table.status());
    const auto survey = std::make_shared<Survey>();
    survey->table = *std::move(table);
    survey->statuses.resize(survey->table.members.size());
    survey->done = std::move(done);
    for (size_t i = 0; i < survey->statuses.size(); ++i) {
      const std::string key =
          StatusKey(calls.name, survey->table.members[i].id);
      ++survey->reads;
      calls.store->Get(
          key, [survey, i, key](const absl::StatusOr<VersionedValue>& stored) {
            absl::StatusOr<NodeStatus>& status = survey->statuses[i];
            status = stored.ok() ? DecodeStatus(*stored) : stored.status();
            if (!status.ok()) status = OfRegister(key, status.status());
            survey->EndRead();
          });
    }
    const std::string key = ZonesKey(calls.name);
    calls.store->Get(
        key, [survey, key](const absl::StatusOr<VersionedValue>& stored) {
          survey->zones = stored.ok() ? DecodeZones(*stored) : stored.status();
          if (!survey->zones.ok())
            survey->zones = OfRegister(key, survey->zones.status());
          survey->EndRead();
        });
  });
}

void OperatorCalls::AcceptDisk(const std::string& id, Done done) const {
  ReadTable([calls = *this, id, done = std::move(done)](
                const absl::StatusOr<ShardTable>& table) mutable {
    absl::Status status =
        table.ok() ? CheckIsAwaited(*table, id) : table.status();
    if (!status.ok()) return std::move(done)(std::move(status));
    const std::string key = MarkKey(calls.name, id);
    const auto accept =
        [key](const VersionedValue& stored) -> absl::StatusOr<std::string> {
      absl::StatusOr<DiskMark> mark = DecodeMark(stored);
      if (!mark.ok()) return OfRegister(key, mark.status());
      mark->is_accepted = true;
      return EncodeMark(*mark);
    };
    // A conflict means that the node has returned with its latest disk.
    calls.Modify(key, /*attempts=*/1, accept, std::move(done));
  });
}

void OperatorCalls::SetDrained(const std::string& id, bool is_drained,
                               Done done) const {
  ReadTable([calls = *this, id, is_drained,
             done = std::move(done)](absl::StatusOr<ShardTable> read) mutable {
    if (!read.ok()) return std::move(done)(read.status());
    const std::string key = StatusKey(calls.name, id);
    const auto order =
        [=, table = *std::move(read)](
            const VersionedValue& stored) -> absl::StatusOr<std::string> {
      absl::StatusOr<NodeStatus> status = DecodeStatus(stored);
      if (!status.ok()) return OfRegister(key, status.status());
      // A node that was drained and stopped is no longer in the table.
      const MemberIndex node = table.Find(id);
      if (node == kNoMember && stored.version == 0)
        return UnknownNodeError(table, id);
      if (is_drained && table.IsLive(node) &&
          !status->IsOf(table.members[node].session)) {
        return absl::FailedPreconditionError(absl::StrCat(
            Quoted(id), " is restarting, or its version of trivet takes no ",
            "orders; try again, upgrade it, or call SetWeight in it"));
      }
      status->drain =
          is_drained ? NodeStatus::Drain::kLasting : NodeStatus::Drain::kNone;
      return EncodeStatus(*status);
    };
    calls.Modify(key, kDrainAttempts, order, std::move(done));
  });
}

void OperatorCalls::ReadTable(VersionedStore::Done<ShardTable> done) const {
  store->Get(name, [table_name = name, done = std::move(done)](
                       const absl::StatusOr<VersionedValue>& stored) mutable {
    absl::StatusOr<ShardTable> table =
        stored.ok() ? DecodeShardTable(*stored) : stored.status();
    if (!table.ok()) table = OfTable(table_name, table.status());
    std::move(done)(std::move(table));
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
