// SPDX-License-Identifier: Apache-2.0
//
// ThreadExecutor: an Executor backed by a small thread pool.
//
//   absl::StatusOr<std::unique_ptr<ThreadExecutor>> executor =
//       ThreadExecutor::Create();
//   (*executor)->Post([] { std::puts("on a worker thread"); });
//
// Use it if your program has no event loop or thread pool; otherwise implement
// Executor on top of yours. Now() and timers use a clock that advances while
// the machine is suspended and cannot be set. On Windows and macOS, a timer
// that came due during a suspend runs up to 100 ms after the machine wakes.
//
// Workers take tasks from one FIFO queue, so tasks posted by one thread start
// in the order posted. Expired timers join the same queue. A task is destroyed
// right after it runs, on the same thread. No mutex is held while a task runs
// or is destroyed. The threads block all signals except faults such as SIGSEGV.
//
// Thread safety: thread-safe. After fork() the child has no threads: it must
// not use the executor.

#ifndef TRIVET_ADAPTERS_THREAD_THREAD_EXECUTOR_H_
#define TRIVET_ADAPTERS_THREAD_THREAD_EXECUTOR_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// The size of the thread pool.
struct ThreadExecutorOptions {
  int threads = 2;  // Workers, 1 to 1024. Timers use one more thread.
};

class TRIVET_EXPORT ThreadExecutor : public Executor {
 public:
  // Starts the threads. Returns kInvalidArgument for invalid options, and
  // kResourceExhausted if a thread or file descriptor cannot be created.
  static absl::StatusOr<std::unique_ptr<ThreadExecutor>> Create(
      ThreadExecutorOptions options = {});

  // Waits for running tasks, and destroys queued tasks without running them. A
  // task that is posted during the destruction, by a running task or by a
  // task's destructor, is destroyed at once.
  // REQUIRES: not called by one of its own tasks.
  ~ThreadExecutor() override;

  MonotonicTime Now() const override;
  void Post(Task task) override;
  void PostAt(MonotonicTime when, Task task) override;
  bool MayBlock() const override;
  // Identifies the clock of Now(), so that two processes can tell whether they
  // read the same clock. On Linux, the name is built from the boot id and other
  // data in /proc. On other systems, it is "".
  std::string ClockName() const override;

 private:
  class Impl;
  explicit ThreadExecutor(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_THREAD_THREAD_EXECUTOR_H_
