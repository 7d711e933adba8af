// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/journal/simulated_thread.h"

#include <utility>

#include "absl/functional/function_ref.h"
#include "src/parts/embed/journal/journal.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

void Journal::SimulatedThread::Wake() {
  // A job that was posted from the journal's own simulated thread needs no
  // scheduling, because EndTurn looks for new jobs.
  if (is_current_) return;
  if (!has_blocked_caller_) return ScheduleTurn();
  // No simulated event can run while the caller blocks, so run the jobs and
  // their sync right here, without letting time pass.
  RunHere(&Journal::RunRounds);
  if (journal_.owes_sync_) journal_.sync_at_ = MonotonicTime::InfinitePast();
  EndTurn();
}

void Journal::SimulatedThread::RunBlocking(absl::FunctionRef<void()> caller) {
  const bool before = std::exchange(has_blocked_caller_, true);
  caller();
  has_blocked_caller_ = before;
}

void Journal::SimulatedThread::Join() {
  ++turn_;
  RunHere(&Journal::RunLastTurns);
}

void Journal::SimulatedThread::RunHere(void (Journal::*step)()) {
  is_current_ = true;
  (journal_.*step)();
  is_current_ = false;
}

// Returns a task that runs `step`, but does nothing if the current turn (one
// iteration of the journal's loop) has already ended. A turn can end before its
// tasks run, because Wake finishes the turn at once for a caller that blocks.
Executor::Task Journal::SimulatedThread::InThisTurn(
    void (SimulatedThread::*step)()) {
  return [this, step, turn = turn_] {
    if (turn == turn_) (this->*step)();
  };
}

void Journal::SimulatedThread::ScheduleTurn() {
  if (!std::exchange(has_turn_, true))
    executor_->Post(InThisTurn(&SimulatedThread::BeginTurn));
}

void Journal::SimulatedThread::BeginTurn() {
  RunHere(&Journal::RunRounds);
  if (Now() < journal_.sync_at_) return EndTurn();
  journal_.BeginStep(kSyncStep);
  executor_->PostAt(Now() + process_.DrawSyncTime(),
                    InThisTurn(&SimulatedThread::EndTurn));
}

void Journal::SimulatedThread::EndTurn() {
  RunHere(&Journal::SyncAndAnswer);
  ++turn_;
  has_turn_ = false;
  if (journal_.WaitForJobs(MonotonicTime::InfinitePast()))
    return ScheduleTurn();
  const MonotonicTime due = journal_.NextTurnAt();
  if (due >= timer_at_) return;
  timer_at_ = due;
  executor_->PostAt(due, [this, due] {
    if (due != timer_at_) return;
    timer_at_ = MonotonicTime::InfiniteFuture();
    ScheduleTurn();
  });
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
