// SPDX-License-Identifier: Apache-2.0
//
// Copy: one shard in this node's store. It sends nothing.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_REPLICAS_STORE_COPY_H_
#define TRIVET_SRC_REPLICAS_STORE_COPY_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "src/embed/journal/edit.h"
#include "src/replicas/entries.h"
#include "src/replicas/messages.h"
#include "src/replicas/store/context.h"
#include "trivet/config.h"
#include "trivet/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

class Copy {
 public:
  Copy(Context* context, ShardId shard, Edit& edit);

  const Area& live() const { return head_.live; }
  std::string prefix() const { return PrefixOf(live().id); }
  Progress progress() const;

  // Returns the room that the batch takes in a piece.
  size_t Append(Batch batch);

  // R5, R6: returns the piece that brings `peer` closer to this copy.
  absl::StatusOr<Piece> Cut(const Progress& peer) const;
  void Take(Piece piece);

  void DropDraft();
  void Drop();

  // Each deletes a limited number of entries, and returns false if it has
  // nothing more to do now. The log keeps its last batch.
  absl::StatusOr<bool> Sweep();
  bool TrimLog();

 private:
  std::string PrefixOf(uint32_t area) const;
  std::string LogKey(const Area& area, uint64_t number) const;
  std::optional<Position> Before(uint64_t number, Edit& edit) const;
  size_t RoomOf(const std::string& batch) const;
  void Fill(Position at, Edit& edit, Piece* piece) const;
  void Apply(Batch batch, std::string bytes, Area* area);
  void Save();

  Context& context_;
  const std::string key_;
  Head head_;
  uint64_t counted_log_bytes_;
  std::optional<Area> draft_;  // A restart forgets it, and Sweep deletes it.
  std::string cursor_;
  std::string swept_ = PrefixOf(0);
};

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_REPLICAS_STORE_COPY_H_
