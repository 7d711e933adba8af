// SPDX-License-Identifier: Apache-2.0
//
// Partitions: divides numbered pieces of work evenly among the live processes.
//
// Each partition is an ordinary lock, and has a lock's guarantees. It is for
// work without data of its own; src/manual/locks/partitions.md is the guide.
//
// Thread safety: thread-safe. Start, AwaitStop and the destructor block, so do
// not call them on a thread of Locks::executor(). A forked child owns nothing.

#ifndef TRIVET_ADAPTERS_BACKENDS_PARTITIONS_H_
#define TRIVET_ADAPTERS_BACKENDS_PARTITIONS_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/adapters/backends/locks.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT Partitions {
 public:
  // Each partition needs a thread and a lease in the process that owns it.
  static constexpr int kCountMax = 1024;
  // Further processes stand by until one of these leaves.
  static constexpr int kProcessesMax = 64;

  // Runs like the work of a LockedWorker, on one thread for each partition. It
  // must return soon after HeldLock::StopRequested. If it returns earlier, it
  // is called again after a second.
  using Work = std::function<absl::Status(int partition, const HeldLock& held)>;

  // Runs `work` for this process's share of the partitions 0 to `count` - 1,
  // until Locks::RequestStop or the destructor. `locks` must outlive the
  // result. If the store is unreachable, Start succeeds and Health has the
  // error. It fails with a permanent error of the store, or:
  //   kInvalidArgument     An argument is empty, `count` is not 1 to kCountMax,
  //                        or `name` is too long for the store.
  //   kFailedPrecondition  A live process uses `name` with another count.
  //   kUnimplemented       The backend lacks Inspect.
  static absl::StatusOr<std::unique_ptr<Partitions>> Start(
      Locks* locks, const std::string& name, int count, Work work);

  // Asks the work to stop, waits for it, and leaves its partitions to the other
  // processes. REQUIRES: not called by the work.
  ~Partitions();

  Partitions(const Partitions&) = delete;
  Partitions& operator=(const Partitions&) = delete;

  // Waits until Locks::RequestStop is called.
  void AwaitStop() const;

  // Fails while the store fails, while work ignores a request to stop, between
  // a failure of the work and its next call, and after Locks::RequestStop. Does
  // no I/O.
  absl::Status Health() const;

 private:
  class Impl;
  explicit Partitions(std::shared_ptr<Impl> impl);
  const std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_BACKENDS_PARTITIONS_H_
