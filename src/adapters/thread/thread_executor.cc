// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/thread/thread_executor.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/thread/system_clock.h"
#include "src/internal/argument_checks.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex.h"
#include "src/internal/status.h"
#include "src/io/background_thread.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"

#if defined(_WIN32) || defined(__APPLE__)
#include "src/adapters/thread/polling_alarm.h"
#else
#include "src/adapters/thread/timerfd_alarm.h"
#include "src/io/boot_clock.h"
#endif

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

constexpr size_t kThreadsMax = 1024;

#if defined(_WIN32) || defined(__APPLE__)
using Alarm = internal::PollingAlarm;
std::string NameOfClock() { return ""; }
#else
using Alarm = internal::TimerfdAlarm;
std::string NameOfClock() { return internal::GlobalNameOfBootClock(); }
#endif

}  // namespace

// Workers take tasks from `ready_`. A timer thread waits for `alarm_` and moves
// due tasks from `timers_` to `ready_`.
class ThreadExecutor::Impl {
 public:
  absl::Status Start(int threads);
  void Stop();
  void Post(Task task);
  void PostAt(MonotonicTime when, Task task);
  bool OnOwnThread() const { return executor_of_this_thread == this; }

 private:
  struct Timer {
    MonotonicTime when;
    uint64_t order;  // Equal times fire in the order posted.
    Task task;
  };
  // Orders the heap with the earliest timer on top.
  static bool Later(const Timer& a, const Timer& b) {
    return a.when != b.when ? a.when > b.when : a.order > b.order;
  }

  void RunWorker();
  void RunTimers();

  static thread_local const Impl* executor_of_this_thread;

  internal::Mutex mu_;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  std::deque<Task> ready_ ABSL_GUARDED_BY(mu_);
  std::vector<Timer> timers_ ABSL_GUARDED_BY(mu_);  // A heap by Later.
  uint64_t timers_posted_ ABSL_GUARDED_BY(mu_) = 0;

  Alarm alarm_;
  std::deque<internal::BackgroundThread> threads_;
};

thread_local const ThreadExecutor::Impl*
    ThreadExecutor::Impl::executor_of_this_thread = nullptr;

absl::Status ThreadExecutor::Impl::Start(int threads) {
  if (absl::Status opened = alarm_.Open(); !opened.ok()) return opened;
  absl::Status started = threads_.emplace_back().Start([this] { RunTimers(); });
  for (int i = 0; i < threads && started.ok(); ++i)
    started = threads_.emplace_back().Start([this] { RunWorker(); });
  return started;
}

void ThreadExecutor::Impl::Stop() {
  TRIVET_INVARIANT(!OnOwnThread(),
                   "REQUIRES: not destroyed by one of its own tasks");
  {
    const internal::MutexLock lock(&mu_);
    stopping_ = true;
  }
  if (!threads_.empty()) alarm_.Set(MonotonicTime::InfinitePast());
  for (internal::BackgroundThread& thread : threads_) thread.Join();

  // Destroys the tasks outside the mutex, because their destructors may post.
  std::deque<Task> ready;
  std::vector<Timer> timers;
  const internal::MutexLock lock(&mu_);
  ready.swap(ready_);
  timers.swap(timers_);
}

void ThreadExecutor::Impl::Post(Task task) {
  const internal::MutexLock lock(&mu_);
  if (stopping_) return;  // The caller's frame destroys the task, unlocked.
  ready_.push_back(std::move(task));
}

void ThreadExecutor::Impl::PostAt(MonotonicTime when, Task task) {
  const internal::MutexLock lock(&mu_);
  if (stopping_) return;
  timers_.push_back({when, timers_posted_++, std::move(task)});
  std::push_heap(timers_.begin(), timers_.end(), Later);
  const bool is_next = timers_.front().order + 1 == timers_posted_;
  if (is_next) alarm_.Set(when);
}

void ThreadExecutor::Impl::RunTimers() {
  while (true) {
    alarm_.Wait();
    const internal::MutexLock lock(&mu_);
    if (stopping_) return;
    const MonotonicTime now = internal::SystemNow();
    while (!timers_.empty() && timers_.front().when <= now) {
      std::pop_heap(timers_.begin(), timers_.end(), Later);
      ready_.push_back(std::move(timers_.back().task));
      timers_.pop_back();
    }
    if (!timers_.empty()) alarm_.Set(timers_.front().when);
  }
}

void ThreadExecutor::Impl::RunWorker() {
  executor_of_this_thread = this;
  while (true) {
    Task task;
    {
      const internal::MutexLock lock(&mu_);
      mu_.Await([this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
        return !ready_.empty() || stopping_;
      });
      if (stopping_) return;
      task = std::move(ready_.front());
      ready_.pop_front();
    }
    std::move(task)();
  }
}

absl::StatusOr<std::unique_ptr<ThreadExecutor>> ThreadExecutor::Create(
    ThreadExecutorOptions options) {
  absl::Status valid = internal::CheckLimit("ThreadExecutorOptions.threads",
                                            options.threads, 1, kThreadsMax);
  if (!valid.ok()) return valid;
  std::unique_ptr<ThreadExecutor> executor(
      new ThreadExecutor(std::make_unique<Impl>()));
  const absl::Status started = executor->impl_->Start(options.threads);
  if (!started.ok()) return internal::WithContext("ThreadExecutor", started);
  return executor;
}

ThreadExecutor::ThreadExecutor(std::unique_ptr<Impl> impl)
    : impl_(std::move(impl)) {}

ThreadExecutor::~ThreadExecutor() { impl_->Stop(); }

MonotonicTime ThreadExecutor::Now() const { return internal::SystemNow(); }

void ThreadExecutor::Post(Task task) { impl_->Post(std::move(task)); }

void ThreadExecutor::PostAt(MonotonicTime when, Task task) {
  impl_->PostAt(when, std::move(task));
}

bool ThreadExecutor::MayBlock() const { return !impl_->OnOwnThread(); }

std::string ThreadExecutor::ClockName() const { return NameOfClock(); }

TRIVET_NAMESPACE_END
}  // namespace trivet
