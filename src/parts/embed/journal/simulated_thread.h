// SPDX-License-Identifier: Apache-2.0
//
// Journal::SimulatedThread: takes the place of Journal::Loop in a simulation.
// Each iteration of that loop, called a *turn*, first runs the queued jobs and
// then syncs their writes. This class runs the two halves as separate events,
// so that time can pass, and the process can crash, between a job and its sync.

#ifndef TRIVET_SRC_PARTS_EMBED_JOURNAL_SIMULATED_THREAD_H_
#define TRIVET_SRC_PARTS_EMBED_JOURNAL_SIMULATED_THREAD_H_

#include <cstdint>
#include <memory>

#include "absl/functional/function_ref.h"
#include "src/internal/simulated_process.h"
#include "src/parts/embed/journal/journal.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class Journal::SimulatedThread {
 public:
  SimulatedThread(Journal* journal, internal::SimulatedProcess* process)
      : journal_(*journal), process_(*process) {}

  MonotonicTime Now() const { return executor_->Now(); }
  bool HasCrashed() const { return process_.HasCrashed(); }
  bool IsCurrent() const { return is_current_; }

  // The journal calls Wake after it has queued a job.
  void Wake();
  void RunBlocking(absl::FunctionRef<void()> caller);
  void Join();

 private:
  void RunHere(void (Journal::*step)());
  Executor::Task InThisTurn(void (SimulatedThread::*step)());
  void BeginTurn();
  void EndTurn();
  void ScheduleTurn();

  Journal& journal_;
  internal::SimulatedProcess& process_;
  const std::unique_ptr<Executor> executor_ = process_.NewExecutor();
  uint64_t turn_ = 0;
  MonotonicTime timer_at_ = MonotonicTime::InfiniteFuture();
  bool has_turn_ = false;  // A turn is scheduled, or waits for its sync.
  bool is_current_ = false;
  bool has_blocked_caller_ = false;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_JOURNAL_SIMULATED_THREAD_H_
