// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/embed/polled_executor.h"

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/thread/system_clock.h"
#include "src/internal/call_gate.h"
#include "src/internal/mutex.h"
#include "src/internal/status.h"
#include "src/io/wake_pipe.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class PolledExecutor::Impl {
 public:
  explicit Impl(std::function<void()> wake) : wake_(std::move(wake)) {}

  absl::Status Open() {
    if (wake_ == nullptr) {
      if (absl::Status status = pipe_.Open(); !status.ok()) return status;
    }
    ThreadExecutorOptions options;
    options.threads = 1;
    auto timers = ThreadExecutor::Create(options);
    if (!timers.ok()) return timers.status();
    timers_ = *std::move(timers);
    return absl::OkStatus();
  }

  void Close() {
    gate_.Close();
    timers_ = nullptr;
    // `dropped` is declared before the lock, so that the tasks are destroyed
    // after the mutex is released. A task's destructor may call Post.
    std::deque<Task> dropped;
    const internal::MutexLock lock(&mu_);
    dropped.swap(ready_);
  }

  void Post(Task task) {
    const internal::CallGate::Scope entered(&gate_);
    if (!entered) return;
    bool must_wake = false;
    {
      const internal::MutexLock lock(&mu_);
      ready_.push_back(std::move(task));
      must_wake = state_ == kIdle;
      if (must_wake) state_ = kWoken;
    }
    if (must_wake) Wake();
  }

  void PostAt(MonotonicTime when, Task task) {
    const internal::CallGate::Scope entered(&gate_);
    if (!entered) return;
    timers_->PostAt(when, [this, due = std::move(task)]() mutable {
      Post(std::move(due));
    });
  }

  void Poll() {
    constexpr int kTasksMax = 1024;
    const internal::CallGate::Scope entered(&gate_);
    if (!entered) return;
    {
      const internal::MutexLock lock(&mu_);
      if (std::exchange(state_, kPolling) == kPolling) return;
    }
    const absl::Cleanup end = [this] { EndPoll(); };
    poller_ = std::this_thread::get_id();
    pipe_.Clear();
    for (int i = 0; i < kTasksMax && gate_.IsOpen(); ++i) {
      Task task = Take();
      if (task == nullptr) return;
      std::move(task)();
    }
  }

  int fd() const { return pipe_.fd(); }
  bool MayBlock() const { return poller_.load() != std::this_thread::get_id(); }
  std::string ClockName() const { return timers_->ClockName(); }

 private:
  enum State { kIdle, kWoken, kPolling };

  Task Take() {
    const internal::MutexLock lock(&mu_);
    if (ready_.empty()) return nullptr;
    Task task = std::move(ready_.front());
    ready_.pop_front();
    return task;
  }

  void EndPoll() {
    {
      const internal::MutexLock lock(&mu_);
      state_ = ready_.empty() ? kIdle : kWoken;
      if (state_ == kIdle) return;
    }
    if (gate_.IsOpen()) Wake();
  }

  void Wake() const { wake_ == nullptr ? pipe_.Signal() : wake_(); }

  const std::function<void()> wake_;
  internal::WakePipe pipe_;
  internal::CallGate gate_;
  std::atomic<std::thread::id> poller_{std::this_thread::get_id()};
  internal::Mutex mu_;
  std::deque<Task> ready_ ABSL_GUARDED_BY(mu_);
  State state_ ABSL_GUARDED_BY(mu_) = kIdle;
  std::unique_ptr<ThreadExecutor> timers_;
};

absl::StatusOr<std::unique_ptr<PolledExecutor>> PolledExecutor::Create(
    std::function<void()> wake) {
  auto impl = std::make_shared<Impl>(std::move(wake));
  const absl::Status status = impl->Open();
  if (!status.ok()) return internal::WithContext("PolledExecutor", status);
  return std::unique_ptr<PolledExecutor>(new PolledExecutor(std::move(impl)));
}

PolledExecutor::PolledExecutor(std::shared_ptr<Impl> impl)
    : impl_(std::move(impl)) {}

PolledExecutor::~PolledExecutor() { impl_->Close(); }

int PolledExecutor::fd() const { return impl_->fd(); }

// The copy of impl_ keeps the state alive if a task destroys the executor.
void PolledExecutor::Poll() { std::shared_ptr<Impl>(impl_)->Poll(); }

MonotonicTime PolledExecutor::Now() const { return internal::SystemNow(); }

void PolledExecutor::Post(Task task) { impl_->Post(std::move(task)); }

void PolledExecutor::PostAt(MonotonicTime when, Task task) {
  impl_->PostAt(when, std::move(task));
}

std::string PolledExecutor::ClockName() const { return impl_->ClockName(); }

bool PolledExecutor::MayBlock() const { return impl_->MayBlock(); }

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
