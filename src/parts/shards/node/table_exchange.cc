// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/node/table_exchange.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void TableExchange::AdvanceRead(const StepContext& context, absl::Duration poll,
                                uint64_t grant) {
  if (is_reading_ ||
      !context.IsDue(read_at_ + (wants_read_ ? read_pause_ : poll)))
    return;
  read_ = {context.table.version, grant, context.now, {}};
  is_reading_ = true;
  wants_read_ = false;
  context.effects->registers.push_back(
      {Register::kHeadRead, HeadKey(context.options.table)});
}

void TableExchange::OnHead(const StepContext& context, VersionedValue head) {
  read_.head = std::move(head);
  context.effects->read = true;
}

const TableExchange::Read& TableExchange::OnRead(
    const StepContext& context, const absl::StatusOr<VersionedValue>& stored,
    absl::Duration pause) {
  is_reading_ = false;
  // `known` is the version of the table that the node had when the read began.
  // The node may have discarded its table since then, which resets that table's
  // version to 0. `known` must then be 0 too.
  read_.known = std::min(read_.known, context.table.version);
  read_error_ = stored.status();
  if (!stored.ok()) {
    WantRead();
    PauseAfterError(context.now);
    return read_;
  }
  read_at_ = context.now;
  read_pause_ = pause;
  read_time_ = context.now - read_.began;
  // The read found nothing new. Lengthen the pause before the next read, so
  // that needless calls of WantRead cannot overload the store.
  if (stored->version <= read_.known) read_pause_ += absl::Milliseconds(5);
  return read_;
}

void TableExchange::PauseAfterError(MonotonicTime now) {
  read_at_ = now;
  read_pause_ = kStoreRetry;
}

// Pauses for a random time after a write has conflicted. `rivals` is the number
// of nodes that may write at the same time. Without the pause, the number of
// conflicts would grow with the square of `rivals`.
void TableExchange::PauseAfterConflict(MonotonicTime now, size_t rivals,
                                       uint64_t random) {
  constexpr size_t kMillisecondsForEach = 8;
  read_at_ =
      now + absl::Milliseconds(random % (kMillisecondsForEach * rivals + 1));
  read_pause_ = absl::ZeroDuration();
}

// Adds a random time to the pause, for a slow store. The limit of that time
// grows with the time lost to conflicts, up to the time that all rivals need to
// write once.
void TableExchange::LengthenPause(size_t rivals, uint64_t random) {
  const absl::Duration longest =
      std::min({8 * lost_time_, write_time_ * rivals, absl::Seconds(5)});
  read_at_ = read_at_ + longest * (random % 1009) / 1009;
}

void TableExchange::Propose(const StepContext& context, ShardTable table) {
  TRIVET_INVARIANT(!is_writing_, "S4");
  const ShardTable& before = context.table;
  for (size_t shard = 0; shard < table.rows.size(); ++shard) {
    const uint64_t epoch = table.rows[shard].epoch;
    if (epoch == before.rows[shard].epoch) continue;
    TRIVET_INVARIANT(epoch > std::max(before.version, before.clock), "S37");
  }
  proposal_ = std::move(table);
  is_writing_ = true;
  send_at_ = context.now;
}

void TableExchange::AdvanceWrite(const StepContext& context) {
  if (!is_writing_ || !context.IsDue(send_at_)) return;
  send_at_ = MonotonicTime::InfiniteFuture();
  sent_at_ = context.now;
  context.effects->write = {proposal_.version, EncodeShardTable(proposal_)};
}

bool TableExchange::Awaits(uint64_t expected) const {
  return is_writing_ && expected == proposal_.version;  // S5
}

ShardTable TableExchange::OnWritten(uint64_t version) {
  ShardTable table = std::move(proposal_);
  table.SetStored(version);
  lost_time_ = absl::ZeroDuration();
  EndWrite();
  return table;
}

void TableExchange::OnWriteFailed(MonotonicTime now,
                                  const absl::Status& error) {
  WantRead();
  send_at_ = now + kStoreRetry;  // S4
  if (absl::IsAborted(error)) {
    write_time_ = now - sent_at_;
    lost_time_ += write_time_;
  } else {
    write_error_ = error;
  }
}

void TableExchange::EndWrite() {
  proposal_ = {};
  is_writing_ = false;
  write_error_ = absl::OkStatus();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
