// SPDX-License-Identifier: Apache-2.0
//
// AsioExecutor: runs trivet's tasks on a Boost.Asio io_context. Its run() goes
// on while a LockClient or another driver uses this executor, and no longer.
// See src/adapters/asio/README.md.
//
// Thread safety: thread-safe.

#ifndef TRIVET_ADAPTERS_ASIO_ASIO_EXECUTOR_H_
#define TRIVET_ADAPTERS_ASIO_ASIO_EXECUTOR_H_

#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "boost/asio/executor_work_guard.hpp"
#include "boost/asio/io_context.hpp"
#include "boost/asio/post.hpp"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class AsioExecutor final : public Executor {
 public:
  // `io` must outlive the executor. Fails if no thread can be started.
  static absl::StatusOr<std::unique_ptr<AsioExecutor>> Create(
      boost::asio::io_context& io) {
    absl::StatusOr<std::unique_ptr<ThreadExecutor>> timers =
        ThreadExecutor::Create({1});
    if (!timers.ok()) return timers.status();
    return std::unique_ptr<AsioExecutor>(
        new AsioExecutor(io, *std::move(timers)));
  }

  MonotonicTime Now() const override { return timers_->Now(); }
  void Post(Task task) override {
    boost::asio::post(
        io_, [task = std::move(task)]() mutable { std::move(task)(); });
  }
  void PostAt(MonotonicTime when, Task task) override {
    timers_->PostAt(when, [this, task = std::move(task)]() mutable {
      Post(std::move(task));
    });
  }
  bool MayBlock() const override { return !io_.running_in_this_thread(); }
  std::string ClockName() const override { return timers_->ClockName(); }
  std::shared_ptr<void> KeepRunning() override {
    return std::make_shared<boost::asio::executor_work_guard<IoExecutor>>(io_);
  }

 private:
  using IoExecutor = boost::asio::io_context::executor_type;

  AsioExecutor(boost::asio::io_context& io,
               std::unique_ptr<ThreadExecutor> timers)
      : io_(io.get_executor()), timers_(std::move(timers)) {}

  const IoExecutor io_;
  // Asio's own timers stop while the machine is suspended, and a stale one
  // would keep run() from returning.
  const std::unique_ptr<ThreadExecutor> timers_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_ASIO_ASIO_EXECUTOR_H_
