// SPDX-License-Identifier: Apache-2.0

#include "src/lock/running_work.h"

#include <atomic>
#include <memory>
#include <string_view>
#include <thread>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The registry is not thread-local, because work on a fiber may end on another
// thread.
struct RunningWork::Registry : ForkGuard {
  Mutex mu;
  Entries entries ABSL_GUARDED_BY(mu);
  // Keeps the parent process's registry reachable, so that no leak is reported.
  const Registry* of_parent = nullptr;
};

// A forked child gets a new registry, because the mutex of the parent's
// registry may have been locked at the fork.
RunningWork::Registry* RunningWork::RegistryOfProcess() {
  static std::atomic<Registry*> current{nullptr};
  Registry* seen = current;
  if (seen != nullptr && !seen->IsForked()) return seen;
  auto fresh = std::make_unique<Registry>();
  fresh->of_parent = seen;
  return current.compare_exchange_strong(seen, fresh.get()) ? fresh.release()
                                                            : seen;
}

RunningWork::RunningWork(LockClient* client, const Lease* lease, Mode mode,
                         std::shared_ptr<WorkStop> stop)
    : client_(client),
      lease_(lease),
      mode_(mode),
      stop_(std::move(stop)),
      registry_(RegistryOfProcess()) {
  const MutexLock guard(&registry_->mu);
  entry_ = registry_->entries.emplace(std::this_thread::get_id(), this);
}

RunningWork::~RunningWork() {
  if (registry_->IsForked()) return;
  const MutexLock guard(&registry_->mu);
  registry_->entries.erase(entry_);
}

const RunningWork* RunningWork::Find(LockClient* client,
                                     std::string_view lock) {
  Registry* const registry = RegistryOfProcess();
  const MutexLock guard(&registry->mu);
  auto [first, at] = registry->entries.equal_range(std::this_thread::get_id());
  while (at != first) {
    const RunningWork* const work = (--at)->second;
    if (work->client_ == client && work->lease().lock_name() == lock)
      return work;
  }
  return nullptr;
}

std::shared_ptr<WorkStop> RunningWork::Innermost() {
  Registry* const registry = RegistryOfProcess();
  const MutexLock guard(&registry->mu);
  auto [first, end] = registry->entries.equal_range(std::this_thread::get_id());
  return first == end ? nullptr : (--end)->second->stop_;
}

absl::Status RunningWork::CheckMayWait(LockClient* client,
                                       std::string_view lock,
                                       absl::Duration timeout, Mode mode) {
  const RunningWork* const outer =
      timeout > absl::ZeroDuration() ? Find(client, lock) : nullptr;
  if (outer == nullptr || !outer->lease().CheckHeld().ok() ||
      (mode == outer->mode() && mode != Mode::kExclusive))
    return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "lock ", Quoted(lock),
      ": this thread already runs under it, so a nested wait cannot succeed; ",
      outer->mode() == Mode::kShared
          ? "take it exclusively in the outer call"
          : "pass the HeldLock on, or set LocksOptions.reentrant and use "
            "RunLocked"));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
