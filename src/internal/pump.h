// SPDX-License-Identifier: Apache-2.0
//
// Pump: serializes events from any thread into one state machine, and performs
// the machine's effects.
//
//   any thread --Enqueue(event)--> queue --Step, under the mutex--> effects
//                                    ^                                 |
//                                    |     Perform, without the mutex  v
//   executor --OnTimer, completions--+------------------------- host interfaces
//
// A thread that enqueues into an idle pump becomes the runner. It processes
// events until the queue is empty, or hands over to the executor after
// kStepsPerRun steps. Events that arrive meanwhile, including re-entrant ones
// from a host interface, are queued without waiting for the runner. One thread
// at a time therefore steps and performs, in order. Host interfaces and
// callbacks are never called with the mutex held.
//
// While the machine is busy, the runner is always a task of the executor. More
// events arrive until it starts, and they share its appends and envelopes.
//
// While the runner is inside a host interface, no event is processed, not even
// a timer's. A driver therefore wraps each such call in TimeCall.
//
// A driver's Impl derives from Pump<ItsMachine> and is owned by a shared_ptr.
// Avoid make_shared: weak pointers in timers would pin the memory. A Machine
// provides Event, Effects with Clear(), Ticked, Step() and NextWakeup().
//
// In a forked child the pump acts as closed; the parent does the pending work.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_INTERNAL_PUMP_H_
#define TRIVET_SRC_INTERNAL_PUMP_H_

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/cleanup/cleanup.h"
#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "src/internal/call_gate.h"
#include "src/internal/call_watch.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

template <typename Machine>
class Pump : public std::enable_shared_from_this<Pump<Machine>>,
             public ForkGuard {
 public:
  using Event = typename Machine::Event;
  using Effects = typename Machine::Effects;
  using Callback = absl::AnyInvocable<void() &&>;

  Pump(const Pump&) = delete;
  Pump& operator=(const Pump&) = delete;
  virtual ~Pump() = default;

  // Passes `event` to the machine: inside this call if the pump is idle,
  // otherwise through the current runner. Drops it if the pump is closed.
  void Enqueue(Event event) {
    if (!IsOpen()) return;
    {
      const MutexLock lock(&mu_);
      queue_.push_back(std::move(event));
      if (pumping_) return;
      pumping_ = true;
    }
    StartRunner();
  }

  // Enqueues `events` in order and atomically, so their effects are batched.
  void EnqueueAll(std::vector<Event> events) {
    EnqueueAll(std::move(events),
               [](Event&& event) { return std::move(event); });
  }

  // Like EnqueueAll above, but converts each item to an event with `to_event`,
  // which runs under the mutex.
  template <typename Item, typename ToEvent>
  void EnqueueAll(std::vector<Item> items, ToEvent to_event) {
    if (items.empty() || !IsOpen()) return;
    {
      const MutexLock lock(&mu_);
      for (Item& item : items) queue_.emplace_back(to_event(std::move(item)));
      if (pumping_) return;
      pumping_ = true;
    }
    StartRunner();
  }

  // Rejects further events, waits for outgoing calls on other threads, then
  // runs the queued callbacks and any that they add. The driver's destructor
  // calls this, possibly inside a callback.
  void Close() {
    gate_.Close();
    std::vector<Event> events;
    // Keeps the executor's loop running until the last callback has run.
    std::shared_ptr<void> work;
    {
      const MutexLock lock(&mu_);
      events.swap(queue_);
      work.swap(work_);
    }
    while (Callback callback = NextCallback()) std::move(callback)();
    CallWatch::ExcuseEnclosingCalls();
  }

 protected:
  // Does not own `executor`. If `keeps_running` is true, the executor's loop
  // keeps running until Close.
  Pump(Executor* executor, Machine machine, bool keeps_running = true)
      : executor_(executor),
        work_(keeps_running ? executor->KeepRunning() : nullptr),
        watch_(executor, &gate_),
        machine_(std::move(machine)) {}

  // Makes the pump log a warning in `log` for each slow call. Only the pump's
  // callbacks may change `log`. CallWatch::Start explains `stalls`. Call this
  // method in the driver's constructor.
  void LogSlowCalls(ProblemLog* log, const char* stalls) {
    if (!log->Accepts(LogEvent::Level::kWarning)) return;
    watch_.Start(stalls, [this, log](MonotonicTime now, std::string message) {
      CallBack([log, now, text = std::move(message)] {
        log->Note(now, LogEvent::Level::kWarning, "slow_call", text);
      });
    });
  }

  // Times a call of `method`, which must not block. The timing ends when the
  // returned Scope is destroyed.
  [[nodiscard]] CallWatch::Scope TimeCall(const char* method) const {
    return {&watch_, method};
  }
  const CallWatch* call_watch() const { return &watch_; }

  // Called with the mutex held.
  virtual void Step(Machine* machine, MonotonicTime now, Event&& event,
                    Effects* effects) {
    machine->Step(now, std::move(event), effects);
  }

  // Called with the mutex held, after each batch of steps.
  virtual bool IsBusy(const Machine& /*machine*/) const { return false; }

  // Performs the machine's effects. Called by one thread at a time, in step
  // order, without the mutex. Must check IsOpen() before every call to a host
  // interface, because the previous call may have destroyed the driver.
  virtual void Perform(Effects& effects) = 0;

  // Runs a user's `callback` on the executor, never inside this call. Callbacks
  // run one at a time, in order. During Perform this only queues and makes no
  // outgoing call, so Perform can queue all of a batch's callbacks before such
  // a call destroys the driver.
  void CallBack(Callback callback) {
    {
      const MutexLock lock(&mu_);
      callbacks_.push_back(std::move(callback));
      if (performing_ || !ClaimCallbackTask()) return;
    }
    PostCallbacks();
  }

  // Like CallBack, but for trivet's own code that wakes a blocked thread.
  // `wake` keeps its place among the callbacks. But if no user's callback is
  // ahead of `wake`, this thread or the runner calls it directly, which saves a
  // switch to the executor.
  void WakeCaller(Callback wake) {
    {
      const MutexLock lock(&mu_);
      if (leading_wakes_ == callbacks_.size()) ++leading_wakes_;
      callbacks_.push_back(std::move(wake));
      if (performing_ || !ClaimCallbackTask()) return;
    }
    const auto alive = this->shared_from_this();
    WhileOpen([this] { StartCallbacks(); });
  }

  // Calls CallBack after `delay`, unless the pump is closed by then. `callback`
  // does not run during Close either.
  void CallBackAfter(absl::Duration delay, Callback callback) {
    if (!IsOpen()) return;
    const auto alive = this->shared_from_this();  // PostAt may end the driver.
    PostTimer(executor_->Now() + delay, [weak = this->weak_from_this(),
                                         callback =
                                             std::move(callback)]() mutable {
      const auto self = weak.lock();
      if (self == nullptr || !self->IsOpen()) return;
      self->CallBack([pump = self.get(), due = std::move(callback)]() mutable {
        if (pump->IsOpen()) std::move(due)();
      });
    });
  }

  // Calls `reader` with the machine, under the mutex. `reader` must not call
  // user code or a host interface.
  template <typename Reader>
  auto Inspect(Reader reader) const {
    const MutexLock lock(&machine_mu_);
    return reader(machine_);
  }

  // Runs `call` unless the pump is closed. Close waits for it.
  template <typename Call>
  void WhileOpen(Call call) {
    if (!Enter()) return;
    call();
    gate_.Leave();
  }

  bool IsOpen() const { return gate_.IsOpen() && !IsForked(); }
  Executor* executor() const { return executor_; }

 private:
  // These bound how long Enqueue runs inline, how long the mutex is held, and
  // how long callbacks occupy an executor thread.
  static constexpr size_t kStepsPerRun = 1024;
  static constexpr size_t kStepsPerBatch = 128;
  static constexpr size_t kCallbacksPerTask = 128;

  [[nodiscard]] bool Enter() { return !IsForked() && gate_.Enter(); }

  void StartRunner() {
    if (!busy_.load(std::memory_order_relaxed)) return Run();
    if (!Enter()) return;
    const auto alive = this->shared_from_this();
    PostRunner();
    gate_.Leave();
  }

  void PostTask(Executor::Task task) {
    const auto timed = TimeCall("Executor::Post");
    executor_->Post(std::move(task));
  }

  void PostTimer(MonotonicTime when, Executor::Task task) {
    const auto timed = TimeCall("Executor::PostAt");
    executor_->PostAt(when, std::move(task));
  }

  void PostRunner() {
    PostTask([weak = this->weak_from_this()] {
      if (const auto self = weak.lock()) self->Run();
    });
  }

  // Does the runner's work. `pumping_` stays true until the queue is empty,
  // also if this thread hands the work over to the executor.
  void Run() {
    if (!Enter()) return;
    // The driver may be destroyed during the run, so keep the pump alive.
    const auto alive = this->shared_from_this();
    RunBatches();
    gate_.Leave();
  }

  void RunBatches() {
    // The pump may run inside a `done` callback, while another driver is timing
    // its call of an adapter. This Scope keeps the pump's work from being
    // counted as the adapter's time.
    const CallWatch::Scope own_work(&watch_, /*method=*/nullptr);
    size_t steps = 0;
    bool hand_over = false;
    while (IsOpen() && !hand_over) {
      const MonotonicTime now = executor_->Now();
      MonotonicTime wakeup;
      effects_.Clear();
      if (!TakeEvents()) break;
      {
        const MutexLock lock(&machine_mu_);
        steps += StepBatch(now);
        wakeup = ReserveTimer();
        busy_.store(IsBusy(machine_), std::memory_order_relaxed);
      }
      hand_over = steps >= kStepsPerRun;
      Perform(effects_);
      if (EndPerform()) StartCallbacks();
      if (wakeup != MonotonicTime::InfiniteFuture()) Arm(wakeup);
    }
    if (hand_over && IsOpen()) PostRunner();
  }

  // Returns false, and gives up the runner's role, if no event is left.
  bool TakeEvents() {
    if (next_ == taken_.size()) {
      taken_.clear();
      next_ = 0;
    }
    const MutexLock lock(&mu_);
    if (taken_.empty()) taken_.swap(queue_);
    pumping_ = performing_ = !taken_.empty();
    return pumping_;
  }

  size_t StepBatch(MonotonicTime now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(machine_mu_) {
    const size_t count = std::min(taken_.size() - next_, kStepsPerBatch);
    for (size_t i = 0; i < count; ++i) {
      Step(&machine_, now, std::move(taken_[next_++]), &effects_);
    }
    return count;
  }

  // Returns whether the caller must call StartCallbacks.
  bool EndPerform() {
    const MutexLock lock(&mu_);
    performing_ = false;
    return !callbacks_.empty() && ClaimCallbackTask();
  }

  // Returns true if no callback task is pending. The caller must then post one.
  bool ClaimCallbackTask() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    return !std::exchange(calling_, true);
  }

  // Returns the time for a new timer, or InfiniteFuture if none is needed.
  // `armed_` holds the times of outstanding timers in descending order.
  MonotonicTime ReserveTimer() ABSL_EXCLUSIVE_LOCKS_REQUIRED(machine_mu_) {
    const MonotonicTime wakeup = machine_.NextWakeup();
    if (wakeup == MonotonicTime::InfiniteFuture() ||
        (!armed_.empty() && armed_.back() <= wakeup)) {
      return MonotonicTime::InfiniteFuture();
    }
    armed_.push_back(wakeup);
    return wakeup;
  }

  void Arm(MonotonicTime when) {
    if (!IsOpen()) return;
    PostTimer(when, [weak = this->weak_from_this(), when] {
      if (const auto self = weak.lock()) self->OnTimer(when);
    });
  }

  void OnTimer(MonotonicTime when) {
    if (!IsOpen()) return;
    {
      const MutexLock lock(&machine_mu_);
      armed_.erase(std::remove(armed_.begin(), armed_.end(), when),
                   armed_.end());
    }
    Enqueue(typename Machine::Ticked{});
  }

  // Runs the callbacks from WakeCaller that are at the front of the queue, and
  // leaves the other callbacks to the executor.
  // REQUIRES: this thread has entered the gate, and claimed the callback task.
  void StartCallbacks() {
    while (true) {
      Callback wake;
      {
        const MutexLock lock(&mu_);
        calling_ = !callbacks_.empty();
        if (!calling_) return;
        if (leading_wakes_ == 0) break;
        wake = PopCallback();
      }
      std::move(wake)();
    }
    PostCallbacks();
  }

  // Enters the gate before dequeuing, so a dequeued callback always runs.
  void RunCallbacks() {
    for (size_t run = 0; run < kCallbacksPerTask; ++run) {
      if (!Enter()) return;
      // If a callback throws, the event loop may catch the exception and go on.
      // The remaining callbacks then need a new task.
      bool has_thrown = true;
      const absl::Cleanup leave = [&] {
        gate_.Leave();
        if (has_thrown) PostCallbacks();
      };
      Callback callback = NextCallback();
      const bool taken = callback != nullptr;
      if (taken) std::move(callback)();
      callback = nullptr;  // The captures' destructors are user code too.
      has_thrown = false;
      if (!taken) return;
    }
    PostCallbacks();  // Yields the thread to other tasks.
  }

  // If the queue is empty, returns null and marks the callback task as
  // finished.
  Callback NextCallback() {
    const MutexLock lock(&mu_);
    if (callbacks_.empty()) {
      calling_ = false;
      return nullptr;
    }
    return PopCallback();
  }

  Callback PopCallback() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (leading_wakes_ > 0) --leading_wakes_;
    Callback callback = std::move(callbacks_.front());
    callbacks_.pop_front();
    return callback;
  }

  void PostCallbacks() {
    if (!Enter()) return;
    PostTask([weak = this->weak_from_this()] {
      if (const auto self = weak.lock()) self->RunCallbacks();
    });
    gate_.Leave();
  }

  Executor* const executor_;
  std::shared_ptr<void> work_;
  CallGate gate_;
  CallWatch watch_;
  std::atomic<bool> busy_{false};

  // Only the runner uses these buffers. They are members so that they keep
  // their capacity between runs.
  Effects effects_;
  std::vector<Event> taken_;
  size_t next_ = 0;  // The index of the next event in `taken_`.

  mutable Mutex machine_mu_;
  Machine machine_ ABSL_GUARDED_BY(machine_mu_);
  std::vector<MonotonicTime> armed_ ABSL_GUARDED_BY(machine_mu_);

  // Separate from `machine_mu_`, so that Enqueue does not wait for a step.
  Mutex mu_;
  std::vector<Event> queue_ ABSL_GUARDED_BY(mu_);
  std::deque<Callback> callbacks_ ABSL_GUARDED_BY(mu_);
  // How many callbacks at the front of `callbacks_` have come from WakeCaller.
  size_t leading_wakes_ ABSL_GUARDED_BY(mu_) = 0;
  bool pumping_ ABSL_GUARDED_BY(mu_) = false;     // There is a runner.
  bool performing_ ABSL_GUARDED_BY(mu_) = false;  // EndPerform will run.
  bool calling_ ABSL_GUARDED_BY(mu_) = false;     // Callbacks are under way.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_PUMP_H_
