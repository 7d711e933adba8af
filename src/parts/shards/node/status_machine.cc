// SPDX-License-Identifier: Apache-2.0
//
// A *twin* is a second process that was started with this node's id, and that
// waits for the node's lease. A twin makes itself known by regularly raising a
// heartbeat count in the status, NodeStatus::twin_beats.

#include "src/parts/shards/node/status_machine.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/table/node_format.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using Drain = NodeStatus::Drain;

constexpr uint64_t kShortRunsMax = 3;
// A twin counts as gone once it has not raised the heartbeat count for this
// many times ShardOptions::poll.
constexpr int kTwinPolls = 3;

}  // namespace

void StatusMachine::SetDrain(Drain drain) {
  wanted_ = drain;
  saves_wanted_ = false;
  Hurry();
}

bool StatusMachine::is_in_crash_loop() const {
  return earlier_runs_ >= kShortRunsMax &&  // S28
         long_run_at_ == MonotonicTime::InfiniteFuture();
}

void StatusMachine::Advance(const StepContext& context, Role role,
                            Notes notes) {
  if (std::exchange(role_, role) != role) Hurry();
  if (role == Role::kMember) {
    long_run_at_ = std::min(long_run_at_, context.now + context.options.ttl +
                                              context.options.steady);
  }
  if (step_ == Step::kRead) {
    step_ = Step::kIdle;
    if (role == Role::kNone) return;
    std::string value = EncodeStatus(Update(context, notes));
    if (value != EncodeStatus(stored_)) {
      step_ = Step::kWriting;
      context.effects->registers.push_back(
          {Register::kStatus, key_,
           ShardEffects::Write{version_, std::move(value)}});
      return;
    }
    EndRound();
  }
  if (step_ != Step::kIdle || role == Role::kNone ||
      !context.IsDue(next_round_))
    return;
  next_round_ = context.now + context.options.poll;
  step_ = Step::kReading;
  context.effects->registers.push_back({Register::kStatus, key_});
}

NodeStatus StatusMachine::Update(const StepContext& context, Notes notes) {
  NodeStatus next = stored_;
  saves_wanted_ = role_ != Role::kTwin;
  counts_ = role_ >= Role::kReady;
  if (role_ == Role::kTwin) {
    // This process is the twin, so it raises the heartbeat count. It also
    // remembers the new count. If it later gets the lease, it then recognizes
    // the count as its own and clears it at once, instead of reporting a second
    // process.
    twin_beats_ = ++next.twin_beats;
    return next;
  }
  if (std::exchange(twin_beats_, stored_.twin_beats) != stored_.twin_beats)
    twin_gone_at_ = context.now + kTwinPolls * context.options.poll;
  if (context.now >= twin_gone_at_) next.twin_beats = 0;

  if (stored_.process != process_) {
    earlier_runs_ = stored_.short_runs;
    if (stored_.drain != Drain::kLasting) next.drain = Drain::kNone;  // S29
  }
  if (wanted_.has_value()) {
    next.drain = *wanted_ == Drain::kNone ? Drain::kNone
                                          : std::max(*wanted_, next.drain);
  }
  drain_ = next.drain;

  next.process = process_;
  next.short_runs = context.now >= long_run_at_
                        ? 0
                        : earlier_runs_ + (counts_ || has_counted_ ? 1 : 0);
  next.notes = notes();
  return next;
}

void StatusMachine::OnDone(const StepContext& context,
                           const absl::StatusOr<VersionedValue>& result) {
  const bool was_writing = std::exchange(step_, Step::kIdle) == Step::kWriting;
  if (was_writing && result.ok()) return EndRound();
  if (was_writing && absl::IsAborted(result.status())) return Hurry();
  absl::StatusOr<NodeStatus> read =
      result.ok() ? DecodeStatus(*result) : result.status();
  if (read.ok()) {
    stored_ = *std::move(read);
    version_ = result->version;
    step_ = Step::kRead;
    return;
  }
  error_ = read.status();
  has_counted_ = has_counted_ || role_ >= Role::kReady;
  next_round_ = std::min(next_round_, context.now + absl::Seconds(1));
}

void StatusMachine::EndRound() {
  error_ = absl::OkStatus();
  has_counted_ = has_counted_ || counts_;
  if (saves_wanted_) wanted_.reset();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
