// SPDX-License-Identifier: Apache-2.0
//
// Copy: reads and writes this node's replica of one shard. A Copy sends no
// messages.
//
// The replica occupies the *live* Area (a range of keys) of the store, and
// includes a *log* of its most recent batches of writes. If the replica is too
// far behind to catch up from another node's log, a replacement, the *draft*,
// is built in a second Area.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_REPLICAS_STORE_COPY_H_
#define TRIVET_SRC_PARTS_REPLICAS_STORE_COPY_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/replicas/entries.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/replicas/store/context.h"
#include "trivet/config.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

class Copy {
 public:
  Copy(Context* context, ShardId shard, Edit& edit);

  const Area& live() const { return head_.live; }
  std::string prefix() const { return PrefixOf(live().id); }
  Progress progress() const;

  // Applies a batch that this node has created as the leader. Returns how many
  // bytes the batch counts toward the size limit of a Piece (one chunk of
  // replication data).
  size_t Append(Batch batch);

  // R5, R6: returns the next piece of data that another replica needs to catch
  // up with this replica. `peer` is the other replica's progress.
  absl::StatusOr<Piece> Cut(const Progress& peer) const;
  // Applies `piece` if `piece.from` equals progress(), and otherwise ignores
  // it.
  void Take(Piece piece);

  void DropDraft();
  void Drop();

  // R6: makes TrimLog keep the batches whose numbers are above `number`, until
  // the next call of either method.
  void PinLogAfter(uint64_t number) { pinned_after_ = number; }
  void UnpinLog() { pinned_after_.reset(); }
  bool CanTrimLog() const { return live().log_first < FirstBatchToKeep(); }

  // Sweep deletes the entries of areas that are no longer in use. TrimLog
  // deletes the oldest batches from the log, but always keeps the newest batch.
  // Each call deletes only a limited amount, and returns false if there is
  // nothing more to do for now.
  absl::StatusOr<bool> Sweep();
  bool TrimLog();

 private:
  std::string PrefixOf(uint32_t area) const;
  std::string LogKey(const Area& area, uint64_t number) const;
  KeyValueStore::Value ReadBatch(uint64_t number, Edit& edit) const;
  std::optional<Position> Before(uint64_t number, Edit& edit) const;
  size_t RoomOf(const std::string& batch) const;
  void Fill(Position at, Edit& edit, Piece* piece) const;
  void Apply(Batch batch, std::string bytes, Area* area);
  void Save();
  uint64_t FirstBatchToKeep() const;

  Context& context_;
  const std::string key_;
  Head head_;
  uint64_t counted_log_bytes_;
  std::optional<uint64_t> pinned_after_;
  // The existence of a draft is recorded only here, in memory. After a restart,
  // the draft's area therefore counts as unused, and Sweep deletes its entries.
  std::optional<Area> draft_;
  std::string cursor_;
  std::string swept_ = PrefixOf(0);
};

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_REPLICAS_STORE_COPY_H_
