// SPDX-License-Identifier: Apache-2.0

#include "tests/parts/shards/sim/store_changer.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "tests/parts/shards/sim/audit.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_report.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {

void StoreChanger::Run() {
  for (uint64_t round = 0; round < 3 && audit_.violations.empty(); ++round) {
    const Snapshot snapshot = {audit_.stored, audit_.registers};
    reweigh_(2 * round);
    if (!AwaitAgeOf(snapshot)) continue;
    reweigh_(2 * round + 1);
    sim_.RunFor(absl::Milliseconds(sim_.Draw("strike", round) % 3000));
    cluster_id_ = internal::ClusterText(Head().cluster);
    Strike(static_cast<Mishap>(sim_.Draw("mishap", round) % kMishaps), snapshot,
           sim_.Draw("versions", round) % 2 == 0);
    ++audit_.counters["stores changed"];
    sim_.RunFor(absl::Milliseconds(sim_.Draw("notice", round) % 8000));
    Recover();
    Pass(absl::Seconds(5));
  }
}

// A node without shards may have missed a recovery, and then asks for another.
void StoreChanger::Finish() {
  Pass(absl::Seconds(15));
  Recover();
  Pass(absl::Seconds(8));  // A node that has missed the recovery stops now.
}

// Keeps out of the cases that DESIGN.md lists: each node must have had
// the time to learn that the snapshot is old.
bool StoreChanger::AwaitAgeOf(const Snapshot& snapshot) {
  const auto old = internal::DecodeShardTable(snapshot.table);
  if (!old.ok()) return false;
  const uint64_t era = Head().era;
  const auto is_above = [&](const internal::ShardMember& member) {
    return internal::DecodeFloor(
               audit_.registers[internal::FloorKey("shards", era, member.id)])
               ->clock > old->clock;
  };
  const auto has_gone_on = [&](const std::string& id) {
    const auto then =
        snapshot.registers.find(internal::DiskCounterKey("shards", id));
    return then != snapshot.registers.end() &&
           internal::DecodeDiskCounter(audit_.MarkOf(id))->count >
               internal::DecodeDiskCounter(then->second)->count + 2;
  };
  bool is_old = false;
  for (int second = 0; second < 30 && !is_old; ++second) {
    Pass(absl::Seconds(1));
    is_old = std::any_of(old->members.begin(), old->members.end(), is_above) &&
             std::all_of(ids_.begin(), ids_.end(), has_gone_on);
  }
  Pass(2 * (cluster_.options.poll + cluster_.options.ttl));
  return is_old;
}

void StoreChanger::Strike(Mishap mishap, Snapshot snapshot,
                          bool versions_rise) {
  sim_.Note(absl::StrCat("mishap ", mishap, " strikes ", audit_.Describe()));
  audit_.store = ShardAudit::Store::kFalse;
  const uint64_t higher = audit_.stored.version + 1;
  if (mishap == kPutBack || mishap == kPutBackWhileDown) {
    audit_.stored = {snapshot.table.value, higher};
    if (mishap == kPutBack) return;
    for (const std::string& id : ids_) sim_.FindHost(id)->Crash();
    stranger_();
    if (ids_.back() != kStranger) ids_.emplace_back(kStranger);
    return;
  }
  if (mishap == kDeleted || mishap == kEmptied) {
    audit_.stored = {};
    if (mishap == kEmptied) audit_.registers.clear();
    return;
  }
  if (mishap == kReplaced) {
    audit_.store = ShardAudit::Store::kForeign;
    constexpr uint64_t kOther = 7;
    snapshot = {
        {internal::EncodeShardTable(internal::NewShardTable(cluster_.options)),
         higher},
        {{internal::HeadKey("shards"),
          {internal::EncodeHead({kOther, kOther}), 1000}}}};
  } else if (versions_rise) {  // As on Kubernetes and S3.
    snapshot.table.version = higher;
    for (auto& [key, value] : snapshot.registers) {
      if (value.version != 0) value.version = audit_.registers[key].version + 1;
    }
  }
  audit_.stored = snapshot.table;
  audit_.registers = std::move(snapshot.registers);
}

// Does what each error advises.
void StoreChanger::Recover() {
  ShardRouter::RecoverOptions options;
  options.cluster = cluster_id_;
  absl::Status last;
  for (int attempt = 0; attempt < 100 && audit_.violations.empty(); ++attempt) {
    if (audit_.store == ShardAudit::Store::kTrue && Head().alarm == 0) return;
    RestartAll();
    const auto result = std::make_shared<std::optional<absl::Status>>();
    router_.Recover(options, sim_.FindHost(ShardAudit::kOperator)->executor(),
                    absl::Seconds(20),
                    [result](const absl::StatusOr<ShardReport>& report) {
                      *result = report.status();
                    });
    sim_.RunUntil([&] { return result->has_value(); }, absl::Minutes(1))
        .IgnoreError();
    last = result->value_or(absl::DeadlineExceededError("no result"));
    sim_.Note("recover: " + last.ToString());
    // A leader has stopped just after its offer, so there is one history.
    if (absl::StrContains(last.message(), "--keep")) {
      options.keep_newest = true;
      ++audit_.counters["needless choices"];
    }
    sim_.RunFor(absl::Milliseconds(500));
  }
  if (audit_.violations.empty())
    audit_.violations.Add("Recover", last.ToString());
}

void StoreChanger::Pass(absl::Duration span) {
  for (; span > absl::ZeroDuration(); span -= absl::Seconds(1)) {
    RestartAll();
    sim_.RunFor(absl::Seconds(1));
  }
}

// That includes the nodes that have stopped for another cluster's head.
void StoreChanger::RestartAll() {
  for (const std::string& id : ids_) {
    if (cluster_.running.count(id) > 0 &&
        audit_.store != ShardAudit::Store::kForeign &&
        absl::IsFailedPrecondition(cluster_.running[id]->node().Health())) {
      const absl::Status health = cluster_.running[id]->node().Health();
      sim_.FindHost(id)->Crash();
      // The audit notices if this advice loses a write.
      if (absl::StrContains(health.message(), "no shard; empty its folder")) {
        cluster_.locals[id].clear();
        audit_.disks.erase(id);
        ++audit_.counters["spares emptied"];
      }
    }
    sim_.FindHost(id)->Restart();
  }
}

internal::ClusterHead StoreChanger::Head() {
  return *internal::DecodeHead(audit_.registers[internal::HeadKey("shards")]);
}

}  // namespace trivet
