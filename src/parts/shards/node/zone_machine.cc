// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/node/zone_machine.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <set>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Limits the entries of former nodes in the register. If the register's entries
// outnumber the table's nodes by more than this limit, the next write removes
// the entries of all nodes that are not in the table. That can remove the entry
// of a node that is just joining, which then writes its entry again.
constexpr size_t kSpareZonesMax = 128;

}  // namespace

void ZoneMachine::Observe(const ShardTable& table) {
  std::set<uint64_t> sessions;
  for (const ShardMember& member : table.members) {
    sessions.insert(member.session);
    if (member.session == 0 || sessions_.count(member.session) > 0) continue;
    is_current_ = false;
    next_read_ = MonotonicTime::InfinitePast();
  }
  sessions_ = std::move(sessions);
}

void ZoneMachine::Advance(const StepContext& context, bool is_keeper) {
  if (zone_.empty() && !is_keeper) return;
  if (step_ == Step::kRead) {
    step_ = Step::kWriting;
    context.effects->registers.push_back(
        {Register::kZones, ZonesKey(context.options.table),
         ShardEffects::Write{version_,
                             EncodeZones(WithOwnZone(context.table))}});
  } else if (step_ == Step::kIdle && context.IsDue(next_read_)) {
    step_ = Step::kReading;
    next_read_ = context.now + context.options.poll;
    context.effects->registers.push_back(
        {Register::kZones, ZonesKey(context.options.table)});
  }
}

NodeZones ZoneMachine::WithOwnZone(const ShardTable& table) const {
  NodeZones next = zones_;
  if (next.size() > table.members.size() + kSpareZonesMax) {
    for (auto at = next.begin(); at != next.end();)
      at = table.Find(at->first) == kNoMember ? next.erase(at) : std::next(at);
  }
  next[id_] = zone_;
  return next;
}

void ZoneMachine::OnDone(const StepContext& context,
                         const absl::StatusOr<VersionedValue>& result) {
  const bool was_writing = std::exchange(step_, Step::kIdle) == Step::kWriting;
  if (was_writing && (result.ok() || absl::IsAborted(result.status()))) {
    next_read_ = MonotonicTime::InfinitePast();
    return;
  }
  // If a node has joined during the read, the result may lack that node's zone.
  // Observe has then reset `next_read_`, which the next line detects.
  const bool is_fresh = next_read_ != MonotonicTime::InfinitePast();
  absl::StatusOr<NodeZones> read =
      result.ok() ? DecodeZones(*result) : result.status();
  if (!read.ok()) {
    if (!zone_.empty()) error_ = read.status();
    is_current_ = has_published_ = true;
    next_read_ = std::min(next_read_, context.now + absl::Seconds(1));
    return;
  }
  zones_ = *std::move(read);
  version_ = result->version;
  const auto own = zones_.find(id_);
  if (!zone_.empty() && (own == zones_.end() || own->second != zone_)) {
    step_ = Step::kRead;
    return;
  }
  error_ = absl::OkStatus();
  has_published_ = true;
  is_current_ = is_current_ || is_fresh;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
