// SPDX-License-Identifier: Apache-2.0
//
// AsioExecutor: runs trivet's tasks on a Boost.Asio io_context. The executor
// keeps io_context::run() from returning only as long as a LockClient or
// another trivet object uses the executor. See src/manual/locks/coroutines.md.
//
// Thread safety: thread-safe.

#ifndef TRIVET_ADAPTERS_ASIO_ASIO_EXECUTOR_H_
#define TRIVET_ADAPTERS_ASIO_ASIO_EXECUTOR_H_

#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "boost/asio/io_context.hpp"
#include "boost/asio/post.hpp"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/internal/asio_service.h"
#include "trivet/internal/ending.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
struct AsioLocks;
}  // namespace internal

class AsioExecutor final : public Executor {
 public:
  // Fails if no thread can be started. If `io` is destroyed before the
  // executor, the executor discards its tasks without running them.
  static absl::StatusOr<std::unique_ptr<AsioExecutor>> Create(
      boost::asio::io_context& io) {
    absl::StatusOr<std::unique_ptr<ThreadExecutor>> timers =
        ThreadExecutor::Create({1});
    if (!timers.ok()) return timers.status();
    return std::unique_ptr<AsioExecutor>(
        new AsioExecutor(io, *std::move(timers)));
  }

  // Shuts down each LockClient that still uses this executor.
  ~AsioExecutor() override { ending_->Announce(/*is_usable=*/true); }

  MonotonicTime Now() const override { return timers_->Now(); }
  void Post(Task task) override {
    const std::lock_guard<std::mutex> lock(link_->mu);
    if (!link_->is_open) return;
    boost::asio::post(io_, [io = io_, task = std::move(task)]() mutable {
      const CurrentTask current(&io);
      std::move(task)();
    });
  }
  void PostAt(MonotonicTime when, Task task) override {
    timers_->PostAt(when, [this, task = std::move(task)]() mutable {
      Post(std::move(task));
    });
  }
  bool MayBlock() const override {
    const std::lock_guard<std::mutex> lock(link_->mu);
    return !link_->is_open || !io_.running_in_this_thread();
  }
  std::string ClockName() const override { return timers_->ClockName(); }
  std::shared_ptr<void> KeepRunning() override {
    return keeps_running_ ? NewWork() : nullptr;
  }

 private:
  friend struct internal::AsioLocks;
  using IoExecutor = boost::asio::io_context::executor_type;

  internal::Ending* ending() override { return ending_.get(); }

  class CurrentTask {
   public:
    explicit CurrentTask(const IoExecutor* io)
        : outer_(std::exchange(internal::AsioOfThisTask(), io)) {}
    ~CurrentTask() { internal::AsioOfThisTask() = outer_; }
    CurrentTask(const CurrentTask&) = delete;
    CurrentTask& operator=(const CurrentTask&) = delete;

   private:
    const IoExecutor* const outer_;
  };

  AsioExecutor(boost::asio::io_context& io,
               std::unique_ptr<ThreadExecutor> timers)
      : io_(io.get_executor()),
        link_(internal::AsioService::LinkOf(io)),
        timers_(std::move(timers)) {
    link_->ending.Add(on_context_end_);
  }

  std::shared_ptr<void> NewWork() const {
    const std::lock_guard<std::mutex> lock(link_->mu);
    if (!link_->is_open) return nullptr;
    io_.on_work_started();
    return {link_.get(), [link = link_, io = io_](void*) {
              const std::lock_guard<std::mutex> relock(link->mu);
              if (link->is_open) io.on_work_finished();
            }};
  }

  const IoExecutor io_;
  const std::shared_ptr<internal::AsioLink> link_;
  const std::shared_ptr<internal::Ending> ending_ =
      std::make_shared<internal::Ending>();
  const std::shared_ptr<internal::Ending::Listener> on_context_end_ =
      std::make_shared<internal::Ending::Listener>(
          [ending = ending_](bool is_usable) { ending->Announce(is_usable); });
  bool keeps_running_ = true;
  // The timers run on a ThreadExecutor, not on Asio, for two reasons. Asio's
  // own timers stop while the machine is suspended. Also, an Asio timer that is
  // no longer needed would keep run() from returning.
  const std::unique_ptr<ThreadExecutor> timers_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_ASIO_ASIO_EXECUTOR_H_
