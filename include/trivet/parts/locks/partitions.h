// SPDX-License-Identifier: Apache-2.0
//
// Partitions: divides numbered pieces of work evenly among the live processes.
//
// Each piece is called a partition. A process owns a partition while it holds
// an ordinary lock for that partition, so a partition has a lock's guarantees.
// Use Partitions if no data has to move between processes along with the work.
// See src/manual/locks/elect-a-leader.md.
//
// Thread safety: thread-safe. Start, AwaitStop and the destructor block, so do
// not call them on a thread of Locks::executor(). A forked child owns no
// partitions.

#ifndef TRIVET_PARTS_LOCKS_PARTITIONS_H_
#define TRIVET_PARTS_LOCKS_PARTITIONS_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT Partitions {
 public:
  // The maximum number of partitions. Each partition needs a thread and a lease
  // in the process that owns it.
  static constexpr int kCountMax = 1024;
  // At most this many processes get partitions. Any further process waits until
  // one of them stops.
  static constexpr int kProcessesMax = 64;

  // The function that works on one partition. Each partition runs it on a
  // separate thread, as a LockedWorker does. It must return soon after
  // HeldLock::StopRequested becomes true. If it returns without a request to
  // stop, it is called again after a second.
  using Work = std::function<absl::Status(int partition, const HeldLock& held)>;

  // Runs `work` for this process's share of the partitions 0 to `count` - 1,
  // until Locks::RequestStop is called or the result is destroyed. `locks` must
  // outlive the result. If the store is unreachable, Start succeeds and Health
  // reports the error. Start fails if the store returns a permanent error, and
  // with:
  //   kInvalidArgument     An argument is empty, `count` is not 1 to kCountMax,
  //                        or `name` is too long for the store.
  //   kFailedPrecondition  A live process uses `name` with another count.
  //   kUnimplemented       The backend does not implement LockBackend::Inspect.
  static absl::StatusOr<std::unique_ptr<Partitions>> Start(
      Locks* locks, const std::string& name, int count, Work work);

  // Asks the work to stop, waits for it, and leaves this process's partitions
  // to the other processes.
  // REQUIRES: not called by the work.
  ~Partitions();

  Partitions(const Partitions&) = delete;
  Partitions& operator=(const Partitions&) = delete;

  // Waits until Locks::RequestStop is called.
  void AwaitStop() const;

  // Reports this process's health, without I/O. Returns an error in these
  // cases:
  // * Requests to the store are failing.
  // * The work of a partition ignores a request to stop.
  // * The work of a partition has failed, and has not been called again yet.
  // * The work of all of this process's partitions keeps failing, so the
  //   process leaves them to the other processes for a while.
  // * Another process uses the same name with a different count.
  // * Locks::RequestStop has been called.
  absl::Status Health() const;

 private:
  class Impl;
  explicit Partitions(std::shared_ptr<Impl> impl);
  const std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_LOCKS_PARTITIONS_H_
