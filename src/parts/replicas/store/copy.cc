// SPDX-License-Identifier: Apache-2.0
//
// copy.h explains the terms: area, live, log and draft.

#include "src/parts/replicas/store/copy.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "src/internal/bytes.h"
#include "src/internal/invariant.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/replicas/entries.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/replicas/store/context.h"
#include "src/parts/shards/table/key_hash.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {
namespace {

// A Piece (one chunk of replication data) is limited in its number of entries
// and batches as well as in bytes. Requests wait while a node stores a piece,
// and the time to store it depends mostly on the number of keys.
constexpr size_t kPieceEntriesMax = 1024;
constexpr size_t kPieceBatchesMax = 128;

}  // namespace

Copy::Copy(Context* context, ShardId shard, Edit& edit)
    : context_(*context),
      key_(KeyOf(Table::kShard, static_cast<uint16_t>(shard))),
      head_(edit.Read<Head>(key_).value_or(Head())),
      counted_log_bytes_(head_.live.log_bytes) {
  context_.log_bytes += counted_log_bytes_;
}

std::string Copy::PrefixOf(uint32_t area) const {
  return key_ + internal::ToBigEndian(area, 4);
}

std::string Copy::LogKey(const Area& area, uint64_t number) const {
  return PrefixOf(area.id) + kLog + internal::ToBigEndian(number, 8);
}

Progress Copy::progress() const {
  if (!draft_.has_value()) return {live().at};
  return {live().at, draft_->at, cursor_};
}

void Copy::Save() {
  context_.disk.unwritten[key_] = Seal(head_, key_);
  context_.log_bytes -= std::exchange(counted_log_bytes_, live().log_bytes);
  context_.log_bytes += counted_log_bytes_;
}

size_t Copy::Append(Batch batch) {
  TRIVET_INVARIANT(batch.before == live().at, "a batch must continue its copy");
  std::string bytes = Seal(batch);
  const size_t room = RoomOf(bytes);
  Apply(std::move(batch), std::move(bytes), &head_.live);
  Save();
  return room;
}

void Copy::Apply(Batch batch, std::string bytes, Area* area) {
  const std::string start = PrefixOf(area->id);
  for (auto& [key, value] : batch.writes)
    context_.disk.unwritten[start + key] = std::move(value);
  area->at = {batch.epoch, batch.before.number + 1, internal::KeyHash(bytes)};
  area->clock = batch.clock;
  area->log_bytes += bytes.size();
  context_.disk.unwritten[LogKey(*area, area->at.number)] = std::move(bytes);
}

// --- Pieces -----------------------------------------------------------------

// Returns the batch `number`, or nullopt if the log does not have that batch.
// A damaged batch counts as a failed read, so that this node's Health() reports
// the damage. If this node sent the batch instead, the peer would keep
// rejecting it, and would be blamed for making no progress.
KeyValueStore::Value Copy::ReadBatch(uint64_t number, Edit& edit) const {
  const std::string key = LogKey(live(), number);
  KeyValueStore::Value batch = edit.Get(key);
  if (!batch.has_value() || IsIntact(*batch)) return batch;
  edit.FailAsUndecodable(key, *batch);
  return std::nullopt;
}

// Returns the position that the replica had before it applied the batch
// `number`, or nullopt if the log does not have that batch.
std::optional<Position> Copy::Before(uint64_t number, Edit& edit) const {
  const KeyValueStore::Value batch = ReadBatch(number, edit);
  if (!batch.has_value()) return std::nullopt;
  Position before;
  FieldReader{*batch}(before);
  return before;
}

absl::StatusOr<Piece> Copy::Cut(const Progress& peer) const {
  Edit edit = context_.BeginReads();
  const auto is_in_log = [&](const Position& at) {
    return at == live().at || Before(at.number + 1, edit) == at;
  };
  Piece piece = {peer};
  // R5: if this replica's log has the batches that follow the peer's last
  // batch, the peer needs only those batches. Otherwise the peer needs the
  // whole shard, and collects it in a draft (a replacement for its replica).
  if (is_in_log(peer.at)) {
    Fill(peer.at, edit, &piece);
  } else if (peer.draft.has_value() && is_in_log(*peer.draft)) {
    piece.cursor = peer.cursor;
    Fill(*peer.draft, edit, &piece);
  } else {
    // Start the draft one batch behind this replica. The newest batch is then
    // sent as a batch, and so ends up in the peer's log. The peer needs it
    // there, because if the peer later becomes the leader, it may have to send
    // that batch to a follower (R4).
    piece.new_draft = Before(live().at.number, edit).value_or(Position());
    piece.cursor = kExpiry;
    Fill(*piece.new_draft, edit, &piece);
  }
  if (!context_.EndReads(edit)) return edit.status();
  return piece;
}

size_t Copy::RoomOf(const std::string& batch) const {
  return std::max(batch.size(),
                  context_.settings.piece_bytes / kPieceBatchesMax);
}

// R6: adds to the piece the batches that follow the position `at`, as many as
// fit. A piece for a draft also gets the next key-value entries that the draft
// lacks, but only if all the batches fit. The reason is that the entries have
// their current values, so they would be newer than the rest of a draft that
// still lacks some batches.
void Copy::Fill(Position at, Edit& edit, Piece* piece) const {
  const size_t bytes_max = context_.settings.piece_bytes;
  size_t bytes = 0;
  for (uint64_t number = at.number + 1; number <= live().at.number; ++number) {
    if (bytes >= bytes_max) return;
    KeyValueStore::Value batch = ReadBatch(number, edit);
    if (!batch.has_value()) return edit.FailAsDamaged(LogKey(live(), number));
    bytes += RoomOf(piece->batches.emplace_back(*std::move(batch)));
  }
  if (piece->cursor.empty()) return;
  const std::string area = prefix();
  edit.Scan(area + std::exchange(piece->cursor, kAreaEnd), area + kAreaEnd,
            [&](const std::string& key, const std::string& value) {
              if (bytes >= bytes_max) {
                piece->cursor = key.substr(area.size());
                return false;
              }
              bytes += std::max(key.size() + value.size(),
                                bytes_max / kPieceEntriesMax);
              piece->entries[key.substr(area.size())] = value;
              return true;
            });
}

void Copy::Take(Piece piece) {
  // R3: a late or repeated piece must change nothing.
  if (!(piece.from == progress())) return;
  if (const std::optional<Position> start = piece.new_draft) {
    DropDraft();
    draft_ = Area{++head_.last_area, *start, 0, start->number + 1};
    cursor_ = kExpiry;
    ++context_.full_copies;
  }
  if (piece.cursor.empty()) DropDraft();
  Area& area = draft_.has_value() ? *draft_ : head_.live;
  for (std::string& bytes : piece.batches) {
    std::optional<Batch> batch = Unseal<Batch>(bytes);
    // Stop at a corrupt batch, because the later batches build on it.
    if (!batch.has_value()) return Save();
    Apply(*std::move(batch), std::move(bytes), &area);
  }
  for (auto& [key, value] : piece.entries)
    context_.disk.unwritten[PrefixOf(area.id) + key] = std::move(value);
  cursor_ = std::move(piece.cursor);
  if (cursor_ == kAreaEnd) {
    head_.live = area;
    DropDraft();
  }
  Save();
}

// --- Deleting ---------------------------------------------------------------

void Copy::DropDraft() {
  if (std::exchange(draft_, std::nullopt).has_value()) swept_ = PrefixOf(0);
}

void Copy::Drop() {
  DropDraft();
  if (live().at.number == 0) return;
  head_.live = {++head_.last_area, {}};
  swept_ = PrefixOf(0);
  Save();
}

absl::StatusOr<bool> Copy::Sweep() {
  if (swept_ == prefix()) swept_ = PrefixOf(live().id + 1);
  const uint32_t next_used =
      draft_.has_value() ? draft_->id : head_.last_area + 1;
  const std::string end = swept_ < prefix() ? prefix() : PrefixOf(next_used);
  if (swept_ >= end) return false;
  Edit edit = context_.BeginReads();
  size_t bytes = 0;
  edit.Scan(swept_, end, [&](const std::string& key, const std::string& value) {
    context_.disk.unwritten[swept_ = key] = std::nullopt;
    bytes += 4 * key.size() + value.size();
    return bytes < context_.settings.piece_bytes;
  });
  if (!context_.EndReads(edit)) return edit.status();
  if (bytes < context_.settings.piece_bytes) swept_ = end;
  return true;
}

uint64_t Copy::FirstBatchToKeep() const {
  const uint64_t newest = live().at.number;
  return std::min(newest, pinned_after_.value_or(newest) + 1);
}

bool Copy::TrimLog() {
  if (!CanTrimLog()) return false;
  Area& area = head_.live;
  Edit edit = context_.BeginReads();
  size_t bytes = 0;
  edit.Scan(LogKey(area, area.log_first), LogKey(area, FirstBatchToKeep()),
            [&](const std::string& key, const std::string& batch) {
              context_.disk.unwritten[key] = std::nullopt;
              ++area.log_first;
              bytes += batch.size();
              return bytes < std::min<uint64_t>(context_.settings.piece_bytes,
                                                area.log_bytes) /
                                 8;
            });
  area.log_bytes -= bytes;
  if (bytes > 0) Save();
  return context_.EndReads(edit) && bytes > 0;
}

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet
