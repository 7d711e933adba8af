// SPDX-License-Identifier: Apache-2.0
//
// PolledExecutor: an Executor for any event loop. Your loop calls Poll, and the
// executor's tasks run inside that call. The executor uses a ThreadExecutor for
// its clock and timers. The two threads of the ThreadExecutor do nothing but
// wake your loop, and run none of your tasks.
//
// Thread safety: thread-safe. A forked child must not use or destroy its copy.

#ifndef TRIVET_PARTS_EMBED_POLLED_EXECUTOR_H_
#define TRIVET_PARTS_EMBED_POLLED_EXECUTOR_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class TRIVET_EXPORT PolledExecutor final : public Executor {
 public:
  // `wake` must make the loop call Poll soon, as uv_async_send does. It runs on
  // any thread. After one call, `wake` is not called again until the next Poll
  // has begun. It must not block, throw or call trivet. If `wake` is null, call
  // Poll whenever fd() is readable.
  //   kInvalidArgument    `wake` is null on Windows, where fd() is not
  //                       available.
  //   kResourceExhausted  The system has no thread or descriptor left.
  static absl::StatusOr<std::unique_ptr<PolledExecutor>> Create(
      std::function<void()> wake = nullptr);

  // Destroys the remaining tasks, and waits for any call of Poll or `wake` that
  // is running on another thread. `wake` is not called afterwards. A task may
  // destroy the executor that runs it.
  ~PolledExecutor() override;
  PolledExecutor(const PolledExecutor&) = delete;
  PolledExecutor& operator=(const PolledExecutor&) = delete;

  // Returns a file descriptor that becomes readable when Poll has work. Do not
  // read or close it. Returns -1 if Create was given a `wake` function.
  int fd() const;

  // Runs tasks that are due, and never waits. One call runs at most 1,024
  // tasks. If more tasks are due, Poll wakes the loop so that the loop calls
  // Poll again. Does nothing while another Poll is running. If a task throws,
  // the exception propagates out of Poll, and the other tasks stay queued.
  void Poll();

  MonotonicTime Now() const override;
  void Post(Task task) override;
  void PostAt(MonotonicTime when, Task task) override;
  std::string ClockName() const override;

  // Returns false on the event loop's thread, which must not block, and true on
  // all other threads. The loop's thread is the thread that called Poll last.
  // Before the first Poll, it is the thread that called Create.
  bool MayBlock() const override;

 private:
  class Impl;
  explicit PolledExecutor(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_EMBED_POLLED_EXECUTOR_H_
