// SPDX-License-Identifier: Apache-2.0

#include "src/parts/replicas/store/leader.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "src/parts/replicas/entries.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/replicas/store/context.h"
#include "src/parts/replicas/store/copy.h"
#include "src/parts/replicas/store/link.h"
#include "src/parts/replicas/store/row_work.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

Leader::Leader(Context* context, Copy* copy, const ShardStamp& stamp,
               const std::vector<std::string>& followers, Done opened)
    : context_(*context),
      copy_(*copy),
      stamp_(stamp),
      done_(std::move(opened)) {
  for (const std::string& node : followers)
    followers_.emplace_back(context, node);
}

void Leader::Advance() {
  for (; !queue_.empty() && queue_.front().deadline < context_.now;
       queue_.pop_front())
    Defer(queue_.front(),
          "earlier writes are not confirmed, or the node is overloaded");
  if (state_ == State::kLeveling) Level();
  if (state_ == State::kReplicating) Replicate();
  if (move_.has_value() && done_ != nullptr) AdvanceMove(*move_);
  PinLogForMove();
}

// R10: reads run for at most kWorkSlice here, and writes get a separate
// kWorkSlice in BeginBatch. So neither kind of request starves the other.
void Leader::Work() {
  const absl::Duration end = context_.gate->TurnTime() + kWorkSlice;
  for (; !reads_.empty() && context_.gate->TurnTime() < end; reads_.pop_front())
    Read(std::move(reads_.front()));
  if (MayBeginBatch()) BeginBatch();
}

bool Leader::MayBeginBatch() const {
  const bool has_credit = !move_.has_value() || move_->credit.value_or(1) > 0;
  // R1: the next batch of writes waits until all replicas have confirmed the
  // previous batch.
  return state_ == State::kIdle && !queue_.empty() && has_credit;
}

void Leader::Finish(absl::StatusOr<bool> result) {
  context_.after_sync.emplace_back(
      [done = std::exchange(done_, nullptr),
       last = std::move(result)]() mutable { std::move(done)(last); });
}

// R4: before the leader serves requests, it brings all replicas up to date with
// the most advanced replica. If a follower is the most advanced, the leader
// first fetches the missing data from that follower.
void Leader::Level() {
  Link* best = nullptr;
  Position highest = copy_.live().at;
  bool knows_all = true;
  for (Link& link : followers_) {
    if (const absl::Status error = link.Poll(stamp_); !error.ok()) {
      state_ = State::kFailed;
      return Finish(error);
    }
    if (const std::optional<Progress>& known = link.known();
        !known.has_value()) {
      knows_all = false;
      link.Push(stamp_, copy_);
    } else if (highest < known->at) {
      highest = known->at;
      best = &link;
    }
  }
  if (!knows_all || !context_.write_error.ok()) return;
  if (best != nullptr) return best->Pull(stamp_, copy_);
  bool are_level = true;
  for (Link& link : followers_) {
    link.Push(stamp_, copy_);
    are_level = are_level && link.IsAt(copy_.live().at);
  }
  if (!are_level) return;
  state_ = State::kIdle;
  clock_origin_ = context_.now - absl::Milliseconds(copy_.live().clock);
  Finish(false);
}

void Leader::OnSynced(Synced synced) {
  for (Link& link : followers_) {
    if (!link.OnSynced(synced)) continue;
    if (state_ == State::kReplicating && link.IsAt(copy_.live().at))
      Note(link.node(), absl::OkStatus());
    if (state_ == State::kLeveling && synced.piece.has_value())
      copy_.Take(*std::move(synced.piece));
    return;
  }
  if (move_.has_value() && move_->link.OnSynced(synced) && !move_->is_last)
    Finish(!move_->link.IsAt(move_->goal));
}

// --- Requests ---------------------------------------------------------------

void Leader::OnRequest(std::string from, Request request) {
  const MonotonicTime deadline = context_.now + request.WaitMax();
  Incoming in = {std::move(from), std::move(request), deadline};
  if (!unanswered_.emplace(in.from, in.request.call).second) return;
  // R13: a probe asks whether this leader has received the request with the
  // probe's call id. The insertion above has succeeded, so the leader does not
  // have that request. Tell the caller to send the request again.
  if (in.request.verb == Request::Verb::kProbe) return Defer(in, "");
  auto& line = in.request.verb == Request::Verb::kRun ? queue_ : reads_;
  line.push_back(std::move(in));
}

// R8: a read must not see an unconfirmed write, which a failover could undo.
void Leader::Read(Incoming in) {
  if (in.deadline < context_.now) return Defer(in, "the node is overloaded");
  const bool is_dirty = in.request.verb == Request::Verb::kList
                            ? state_ == State::kReplicating
                            : pending_.groups.count(in.request.group) > 0;
  if (!is_dirty)
    return Answer(in, BatchBuilder(&context_, copy_).Run(in.request));
  // The read would have to wait for the pending batch. If that batch is stuck,
  // tell the caller to retry instead, because reads in `dirty_reads_` never
  // time out.
  if (context_.now > pending_.began_at + kPatience)
    return Defer(in, "a copy has not confirmed the latest write");
  dirty_reads_.push_back(std::move(in));
}

// Returns how many requests from the front of the queue the next batch may
// take.
//
// R12: if the previous batch was slow and had a large request, this method
// moves the small requests to the front, and gives them a batch of their own.
// Otherwise they would wait behind all the large requests of a bulk load.
size_t Leader::ChooseRequests() {
  if (!std::exchange(small_requests_go_next_, false)) return queue_.size();
  const auto first_large = std::stable_partition(
      queue_.begin(), queue_.end(), [](const Incoming& in) {
        return in.request.work.size() <= kSmallBytesMax;
      });
  if (first_large == queue_.begin()) return queue_.size();
  return static_cast<size_t>(first_large - queue_.begin());
}

void Leader::BeginBatch() {
  TRIVET_INVARIANT(state_ == State::kIdle, "R1: a batch is still pending");
  absl::StatusOr<ShardStamp> stamp =
      context_.gate->NextStamp(queue_.front().request.group);
  if (!context_.write_error.ok()) stamp = context_.write_error;
  if (!stamp.ok()) return DeferAll(std::string(stamp.status().message()));
  stamp_ = *stamp;
  pending_.began_at = context_.now;
  BatchBuilder builder(&context_, copy_);
  const absl::Duration end = context_.gate->TurnTime() + kWorkSlice;
  for (size_t left = ChooseRequests(); left > 0 && !builder.is_full();
       --left, queue_.pop_front()) {
    if (context_.gate->TurnTime() >= end) break;
    Incoming& in = queue_.front();
    if (in.deadline < context_.now) {
      Defer(in, "the node is overloaded");
      continue;
    }
    in.reply = builder.Run(in.request);
    if (in.request.work.size() > kSmallBytesMax)
      pending_.has_large_request = true;
    pending_.groups.insert(in.request.group);
    pending_.requests.push_back(std::move(in));
  }
  state_ = State::kReplicating;
  pending_.is_synced = builder.is_empty();
  if (!builder.is_empty()) {
    const auto clock = static_cast<uint64_t>(
        absl::ToInt64Milliseconds(context_.now - clock_origin_));
    Batch batch = {copy_.live().at, stamp_.epoch, clock, {}};
    builder.Finish(&batch, &swept_);
    const auto size = static_cast<int64_t>(copy_.Append(std::move(batch)));
    if (move_.has_value() && move_->credit.has_value()) *move_->credit -= size;
  }
  Replicate();
}

void Leader::OnOwnSync() {
  if (state_ != State::kReplicating || pending_.is_synced) return;
  absl::Status result = context_.write_error;
  pending_.is_synced = result.ok();
  // R14: the handler's time is not the fault of the disk.
  if (context_.now > pending_.began_at + context_.handler_time + kPatience)
    result.Update(
        absl::UnavailableError("a sync took over 1s; check the disk"));
  Note(context_.settings.self, result);
  Replicate();
}

// R2: the requests of a batch are answered only after every replica has made
// the batch durable.
void Leader::Replicate() {
  size_t missing = pending_.is_synced ? 0 : 1;
  for (Link& link : followers_) {
    if (const absl::Status error = link.Poll(stamp_); !error.ok())
      Note(link.node(), error);
    link.Push(stamp_, copy_);
    if (!link.IsAt(copy_.live().at)) ++missing;
  }
  if (missing > 0) return;
  constexpr absl::Duration kSlowBatch = absl::Milliseconds(400);
  small_requests_go_next_ = pending_.has_large_request &&
                            context_.now > pending_.began_at + kSlowBatch;
  state_ = State::kIdle;
  for (const Incoming& in : std::exchange(pending_, {}).requests)
    Answer(in, in.reply);
  for (; !dirty_reads_.empty(); dirty_reads_.pop_back())
    reads_.push_front(std::move(dirty_reads_.back()));
}

// R9: tells the ShardNode whether `node` has stored the pending batch, so that
// the ShardNode can evict a node whose writes keep failing.
void Leader::Note(const std::string& node, const absl::Status& result) {
  if (!pending_.groups.empty())
    context_.gate->NoteWrite(*pending_.groups.begin(), node, result);
}

void Leader::Answer(const Incoming& in, const Reply& reply) {
  unanswered_.erase({in.from, in.request.call});
  context_.letters.push_back(LetterTo(in.from, reply, in.request.WaitMax()));
}

void Leader::Defer(const Incoming& in, std::string_view why) {
  Answer(in,
         {in.request.call, absl::StatusCode::kUnavailable, std::string(why)});
}

void Leader::DeferAll(std::string_view why) {
  for (const Incoming& in : std::exchange(pending_.requests, {}))
    Defer(in, why);
  for (const Incoming& in : std::exchange(queue_, {})) Defer(in, why);
  for (const Incoming& in : std::exchange(reads_, {})) Defer(in, why);
  for (const Incoming& in : std::exchange(dirty_reads_, {})) Defer(in, why);
}

// --- Moving the shard to another node ---------------------------------------

void Leader::OnMoveStep(const ShardStamp& stamp, const std::string& to,
                        MoveStep step, Done done) {
  TRIVET_INVARIANT(done_ == nullptr, "two calls of the ShardNode overlap");
  done_ = std::move(done);
  Move& move = step == MoveStep::kFirst || !move_.has_value()
                   ? move_.emplace(Move{Link(&context_, to)})
                   : *move_;
  move.stamp = stamp;
  move.goal = copy_.live().at;
  move.is_last = step == MoveStep::kLast;
  const int64_t debt = std::min<int64_t>(
      std::exchange(move.credit, std::nullopt).value_or(0), 0);
  // R6: each step of the move sends about `piece_bytes` of the shard to the
  // node `to`, or more if one row or batch is larger. For each step, the leader
  // accepts only a quarter of that amount in new writes, so `to` eventually
  // catches up.
  const size_t step_bytes =
      std::max(context_.settings.piece_bytes, move.link.sent_bytes());
  if (step == MoveStep::kNext)
    move.credit = debt + static_cast<int64_t>(step_bytes / 4);
}

void Leader::AdvanceMove(Move& move) {
  // R5: the move is complete only when the receiver has the latest batch.
  if (move.link.IsAt(copy_.live().at)) return Finish(false);
  move.link.Push(move.stamp, copy_);
  if (const absl::Status error = move.link.Poll(move.stamp); !error.ok()) {
    move_.reset();
    Finish(error);
  }
}

// R6: the log must keep each batch that the receiver of a move still lacks, or
// the transfer would restart from the beginning. The move's credit limits how
// many such batches accumulate. That limit applies only once the receiver has
// answered, so nothing is pinned before then.
void Leader::PinLogForMove() {
  if (!move_.has_value()) return copy_.UnpinLog();
  const std::optional<Progress>& known = move_->link.known();
  if (!known.has_value()) return copy_.UnpinLog();
  // A receiver can be ahead of this replica if it has batches that were never
  // confirmed. Such a receiver gets a draft, which starts at the goal or later.
  copy_.PinLogAfter(
      std::min(known->draft.value_or(known->at).number, move_->goal.number));
}

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet
