// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/thread/thread_executor.h"

#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <deque>
#include <memory>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/invariant.h"
#include "src/internal/plain_mutex.h"
#include "src/internal/status.h"
#include "src/io/background_thread.h"
#include "src/io/boot_clock.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

constexpr size_t kThreadsMax = 1024;

}  // namespace

// Workers take tasks from `ready_`. A timer thread sleeps on a timerfd and
// moves due tasks from `timers_` to `ready_`. A timed wait on a condition
// variable would save that thread, but its clocks either stop during suspend or
// can be set.
class ThreadExecutor::Impl {
 public:
  absl::Status Start(int threads);
  void Stop();
  void Post(Task task);
  void PostAt(MonotonicTime when, Task task);
  bool OnOwnThread() const { return executor_of_this_thread == this; }

  static MonotonicTime Now() {
    timespec now;
    clock_gettime(CLOCK_BOOTTIME, &now);
    return MonotonicTime::FromOrigin(absl::DurationFromTimespec(now));
  }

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
  void Arm(MonotonicTime when);

  static thread_local const Impl* executor_of_this_thread;

  internal::PlainMutex mu_;
  std::condition_variable wake_;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  std::deque<Task> ready_ ABSL_GUARDED_BY(mu_);
  std::vector<Timer> timers_ ABSL_GUARDED_BY(mu_);  // A heap by Later.
  uint64_t timers_posted_ ABSL_GUARDED_BY(mu_) = 0;

  int timer_fd_ = -1;
  std::deque<internal::BackgroundThread> threads_;
};

thread_local const ThreadExecutor::Impl*
    ThreadExecutor::Impl::executor_of_this_thread = nullptr;

absl::Status ThreadExecutor::Impl::Start(int threads) {
  timer_fd_ = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
  if (timer_fd_ < 0) {
    return absl::ResourceExhaustedError("cannot create a timerfd: " +
                                        std::generic_category().message(errno));
  }
  absl::Status started = threads_.emplace_back().Start([this] { RunTimers(); });
  for (int i = 0; i < threads && started.ok(); ++i)
    started = threads_.emplace_back().Start([this] { RunWorker(); });
  return started;
}

void ThreadExecutor::Impl::Stop() {
  TRIVET_INVARIANT(!OnOwnThread(),
                   "REQUIRES: not destroyed by one of its own tasks");
  {
    const internal::PlainLock lock(&mu_);
    stopping_ = true;
    wake_.notify_all();
  }
  if (timer_fd_ >= 0) Arm(MonotonicTime::InfinitePast());
  for (internal::BackgroundThread& thread : threads_) thread.Join();
  if (timer_fd_ >= 0) close(timer_fd_);

  // Destroys the tasks outside the mutex, because their destructors may post.
  std::deque<Task> ready;
  std::vector<Timer> timers;
  const internal::PlainLock lock(&mu_);
  ready.swap(ready_);
  timers.swap(timers_);
}

void ThreadExecutor::Impl::Post(Task task) {
  const internal::PlainLock lock(&mu_);
  if (stopping_) return;  // The caller's frame destroys the task, unlocked.
  ready_.push_back(std::move(task));
  wake_.notify_one();
}

void ThreadExecutor::Impl::PostAt(MonotonicTime when, Task task) {
  const internal::PlainLock lock(&mu_);
  if (stopping_) return;
  timers_.push_back({when, timers_posted_++, std::move(task)});
  std::push_heap(timers_.begin(), timers_.end(), Later);
  const bool is_next = timers_.front().order + 1 == timers_posted_;
  if (is_next) Arm(when);
}

// Sets the timerfd to fire at `when`, or at once if that has passed.
void ThreadExecutor::Impl::Arm(MonotonicTime when) {
  const absl::Duration since_origin =
      std::max(when - MonotonicTime(), absl::Nanoseconds(1));
  itimerspec alarm = {};
  if (since_origin != absl::InfiniteDuration()) {
    alarm.it_value = absl::ToTimespec(since_origin);
  }
  const int set =
      timerfd_settime(timer_fd_, TFD_TIMER_ABSTIME, &alarm, nullptr);
  TRIVET_INVARIANT(set == 0, "a timer is given a valid time");
}

void ThreadExecutor::Impl::RunTimers() {
  while (true) {
    uint64_t expirations;
    const ssize_t got = read(timer_fd_, &expirations, sizeof(expirations));
    TRIVET_INVARIANT(got > 0 || errno == EINTR, "a timer can be waited for");
    const internal::PlainLock lock(&mu_);
    if (stopping_) return;
    const MonotonicTime now = Now();
    while (!timers_.empty() && timers_.front().when <= now) {
      std::pop_heap(timers_.begin(), timers_.end(), Later);
      ready_.push_back(std::move(timers_.back().task));
      timers_.pop_back();
      wake_.notify_one();
    }
    if (!timers_.empty()) Arm(timers_.front().when);
  }
}

void ThreadExecutor::Impl::RunWorker() {
  executor_of_this_thread = this;
  while (true) {
    Task task;
    {
      const internal::PlainLock lock(&mu_);
      while (ready_.empty() && !stopping_) lock.Wait(&wake_);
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

MonotonicTime ThreadExecutor::Now() const { return Impl::Now(); }

void ThreadExecutor::Post(Task task) { impl_->Post(std::move(task)); }

void ThreadExecutor::PostAt(MonotonicTime when, Task task) {
  impl_->PostAt(when, std::move(task));
}

bool ThreadExecutor::MayBlock() const { return !impl_->OnOwnThread(); }

std::string ThreadExecutor::ClockName() const {
  return internal::GlobalNameOfBootClock();
}

TRIVET_NAMESPACE_END
}  // namespace trivet
