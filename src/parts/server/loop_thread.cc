// SPDX-License-Identifier: Apache-2.0

#include "src/parts/server/loop_thread.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "src/internal/mutex.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class LoopThread::State {
 public:
  void Wake() {
    const MutexLock lock(&mu_);
    is_woken_ = true;
  }

  void Stop() {
    const MutexLock lock(&mu_);
    is_stopped_ = true;
  }

  void Run(const std::function<void()>& poll) {
    while (BeginPoll()) {
      poll();
      const MutexLock lock(&mu_);
      is_polling_ = false;
      has_polled_ = true;
    }
  }

  void AwaitFirstPoll() {
    const MutexLock lock(&mu_);
    mu_.Await(WhenSet(&has_polled_));
  }

  uint64_t RunningPoll() const {
    const MutexLock lock(&mu_);
    return is_polling_ ? polls_ : 0;
  }

 private:
  // Waits for a wake-up. Returns false once the loop is stopped.
  bool BeginPoll() {
    const MutexLock lock(&mu_);
    mu_.Await([this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
      return is_woken_ || is_stopped_;
    });
    if (is_stopped_) return false;
    is_woken_ = false;
    is_polling_ = true;
    ++polls_;
    return true;
  }

  mutable Mutex mu_;
  bool is_woken_ ABSL_GUARDED_BY(mu_) = true;
  bool is_stopped_ ABSL_GUARDED_BY(mu_) = false;
  bool is_polling_ ABSL_GUARDED_BY(mu_) = false;
  bool has_polled_ ABSL_GUARDED_BY(mu_) = false;
  uint64_t polls_ ABSL_GUARDED_BY(mu_) = 0;
};

LoopThread::LoopThread() : state_(std::make_shared<State>()) {}

std::function<void()> LoopThread::NewWake() const {
  return [state = state_] { state->Wake(); };
}

absl::Status LoopThread::Start(std::function<void()> poll) {
  absl::Status started = thread_.Start(
      [state = state_, each = std::move(poll)] { state->Run(each); });
  if (started.ok()) state_->AwaitFirstPoll();
  return started;
}

void LoopThread::Stop() {
  state_->Stop();
  if (thread_.joinable() && thread_.IsCurrent()) thread_.Detach();
  thread_.Join();
}

uint64_t LoopThread::RunningPoll() const { return state_->RunningPoll(); }

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
