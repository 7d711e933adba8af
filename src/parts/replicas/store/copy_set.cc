// SPDX-License-Identifier: Apache-2.0
//
// A CopySet works in *turns*: it handles the queued events and runs waiting
// requests, and then the StoreDriver writes all changes with one disk sync.

#include "src/parts/replicas/store/copy_set.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/replicas/entries.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/replicas/store/context.h"
#include "src/parts/replicas/store/copy.h"
#include "src/parts/replicas/store/leader.h"
#include "src/parts/shards/table/key_hash.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

absl::Status CopySet::Load() {
  Edit edit = context_.BeginReads();
  for (ShardId shard = 0; shard < context_.settings.shards; ++shard) {
    copies_.emplace_back(&context_, shard, edit);
    unswept_.insert(shard);
  }
  return edit.status();
}

Leader* CopySet::Wake(ShardId shard) {
  const auto found = leaders_.find(shard);
  if (found == leaders_.end()) return nullptr;
  awake_.insert(shard);
  return &found->second;
}

void CopySet::Resign(ShardId shard) {
  if (auto leader = leaders_.extract(shard))
    leader.mapped().DeferAll("the shard has a new epoch");
  copies_[shard].UnpinLog();
  awake_.erase(shard);
  unswept_.insert(shard);
}

// --- Messages ---------------------------------------------------------------

void CopySet::OnLetter(Letter letter) {
  if (auto request = Unpack<Request>(letter.bytes))
    return OnRequest(std::move(letter.node), *std::move(request));
  if (auto sync = Unpack<Sync>(letter.bytes))
    return OnSync(std::move(letter.node), *std::move(sync));
  auto synced = Unpack<Synced>(letter.bytes);
  if (!synced.has_value()) return;
  if (Leader* const leader = Wake(synced->shard)) {
    if (synced->piece.has_value()) unswept_.insert(synced->shard);
    leader->OnSynced(*std::move(synced));
  }
}

void CopySet::OnRequest(std::string from, Request request) {
  const absl::Status leads =
      context_.gate->MayRead(request.group, request.seen);
  Leader* const leader =
      Wake(internal::ShardOfKey(request.group, copies_.size()));
  // R8: a leader accepts requests only while its lease is valid.
  if (leads.ok() && leader != nullptr)
    return leader->OnRequest(std::move(from), std::move(request));
  context_.letters.push_back(LetterTo(
      std::move(from), Reply{request.call, absl::StatusCode::kUnavailable,
                             std::string(leads.message())}));
}

void CopySet::OnSync(std::string from, Sync sync) {
  TellOfSlowHandler(from);
  const ShardId shard = sync.stamp.shard;
  Synced synced = {sync.call, shard};
  absl::Status status = context_.write_error;
  // R3: Admit rejects the messages of a leader that has been replaced.
  if (status.ok()) status = context_.gate->Admit(sync.stamp);
  if (status.ok()) {
    // The message comes from the shard's current leader, so any Leader object
    // that this node still has for the shard is obsolete. Discard the object
    // now instead of leaving that to OnOpen. When a shard moves to this node,
    // its data arrives before the ShardNode calls Open.
    Resign(shard);
    Copy& copy = copies_[shard];
    const uint64_t full_copies = context_.full_copies;
    if (sync.piece.has_value()) copy.Take(*std::move(sync.piece));
    synced.progress = copy.progress();
    if (synced.progress.draft.has_value()) {
      context_.transfers.OnPiece(context_.now, shard,
                                 context_.full_copies > full_copies);
    } else if (sync.piece.has_value()) {
      context_.transfers.OnFinished(shard);
    }
    if (sync.wanted.has_value()) {
      absl::StatusOr<Piece> piece = copy.Cut(*sync.wanted);
      status = piece.status();
      if (piece.ok()) synced.piece = *std::move(piece);
    }
  }
  synced.refusal = std::string(status.message());
  Letter reply = LetterTo(std::move(from), synced);
  if (!status.ok()) return context_.letters.push_back(std::move(reply));
  context_.after_sync.emplace_back([this, letter = std::move(reply)]() mutable {
    // R2: the leader gets the confirmation only after the data is durable.
    context_.letters.push_back(std::move(letter));
  });
}

// R14: while this node runs its handler, it answers no Sync, so the leaders of
// its other shards could take it for faulty. A ping that reports the handler's
// time as a round trip makes those leaders wait longer.
void CopySet::TellOfSlowHandler(const std::string& leader) {
  const absl::Duration delay = context_.slow_handler.At(context_.now);
  if (delay < RecentDelay::kMin) return;
  if (!context_.told_leaders.insert(leader).second) return;
  context_.letters.push_back(
      {leader, PackPing({UINT64_MAX, delay}), UINT64_MAX});
}

// --- Calls of the ShardNode -------------------------------------------------

void CopySet::OnOpen(const ShardStamp& stamp,
                     const std::vector<std::string>& copies, Done done) {
  Resign(stamp.shard);
  copies_[stamp.shard].DropDraft();
  if (copies[0] != context_.settings.self)
    return FinishAfterSync(std::move(done));
  leaders_.try_emplace(
      stamp.shard, &context_, &copies_[stamp.shard], stamp,
      std::vector<std::string>(copies.begin() + 1, copies.end()),
      std::move(done));
  awake_.insert(stamp.shard);
}

void CopySet::OnMoveStep(const ShardStamp& stamp, const std::string& to,
                         Leader::MoveStep step, Done done) {
  Leader* const leader = Wake(stamp.shard);
  if (leader == nullptr)
    return std::move(done)(absl::InternalError("the shard is not open"));
  leader->OnMoveStep(stamp, to, step, std::move(done));
}

void CopySet::OnDrop(ShardId shard, Done done) {
  Resign(shard);
  copies_[shard].Drop();
  FinishAfterSync(std::move(done));
}

void CopySet::FinishAfterSync(Done done) {
  context_.after_sync.emplace_back(
      [last = std::move(done)]() mutable { std::move(last)(false); });
}

// --- Turns ------------------------------------------------------------------

void CopySet::EndTurn() {
  for (auto shard = awake_.begin(); shard != awake_.end();) {
    Leader& leader = leaders_.at(*shard);
    leader.Advance();
    shard = leader.needs_ticks() ? std::next(shard) : awake_.erase(shard);
  }
  ShareWork();
  if (!context_.write_error.ok()) return;
  Sweep();
  TrimLogs();
}

// R10: the shards run their requests in round-robin order. Once kWorkSlice has
// passed, the loop stops, and the next turn starts with the following shard.
void CopySet::ShareWork() {
  const absl::Duration end = context_.gate->TurnTime() + kWorkSlice;
  for (size_t left = awake_.size(); left > 0; --left) {
    const auto next = awake_.upper_bound(last_worked_);
    last_worked_ = next == awake_.end() ? *awake_.begin() : *next;
    leaders_.at(last_worked_).Work();
    if (context_.gate->TurnTime() >= end) return;
  }
}

void CopySet::Sweep() {
  if (context_.now >= sweep_again_at_)
    unswept_.merge(std::exchange(unreadable_, {}));
  for (; !unswept_.empty(); unswept_.erase(unswept_.begin())) {
    const absl::StatusOr<bool> has_more = copies_[*unswept_.begin()].Sweep();
    if (has_more.value_or(false)) return;
    if (has_more.ok()) continue;
    unreadable_.insert(*unswept_.begin());
    sweep_again_at_ = context_.now + kPatience;
  }
}

void CopySet::TrimLogs() {
  const auto spare = [](const Copy& copy) {
    return copy.CanTrimLog() ? copy.live().log_bytes : 0;
  };
  // If the user has lowered the option `log_bytes`, the logs can be far too
  // large, and the deletions must be spread over many turns. So call TrimLog at
  // most once for each key that this turn is already going to write.
  for (size_t left = context_.disk.unwritten.size();
       left > 0 && context_.log_bytes > context_.settings.log_bytes; --left) {
    const auto longest = std::max_element(
        copies_.begin(), copies_.end(),
        [&](const Copy& a, const Copy& b) { return spare(a) < spare(b); });
    if (!longest->TrimLog()) break;
  }
}

void CopySet::OnWritten(const absl::Status& result) {
  context_.write_error = result;
  is_due_ = !unswept_.empty();
  for (const ShardId shard : awake_) {
    Leader& leader = leaders_.at(shard);
    leader.OnOwnSync();
    is_due_ = is_due_ || leader.has_work();
  }
  if (!result.ok()) return;
  context_.disk.unwritten.clear();
  for (auto& task : std::exchange(context_.after_sync, {})) std::move(task)();
}

MonotonicTime CopySet::NextWakeup() const {
  // Leaders have no timers of their own, so the set wakes them at this interval
  // to check their timeouts.
  constexpr absl::Duration kTick = absl::Milliseconds(20);
  if (is_due_ && context_.write_error.ok()) return context_.now;
  if (awake_.empty() && unreadable_.empty() && context_.write_error.ok())
    return MonotonicTime::InfiniteFuture();
  return context_.now + kTick;
}

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet
