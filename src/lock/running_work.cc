// SPDX-License-Identifier: Apache-2.0

#include "src/lock/running_work.h"

#include <string_view>
#include <thread>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/plain_mutex.h"
#include "src/internal/quoted.h"
#include "src/lock/lock_client_impl.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

RunningWork::Registry* RunningWork::RegistryOf(LockClient* client) {
  LockClient::Impl& impl = *client->impl_;
  return impl.IsForked() ? nullptr : &impl.running;
}

RunningWork::RunningWork(LockClient* client, const Lease* lease, Mode mode,
                         StopState* stop)
    : client_(client), lease_(lease), mode_(mode), stop_(stop) {
  Registry* const registry = RegistryOf(client_);
  if (registry == nullptr) return;
  const PlainLock guard(&registry->mu);
  entry_ = registry->entries.emplace(std::this_thread::get_id(), this);
}

RunningWork::~RunningWork() {
  Registry* const registry = RegistryOf(client_);
  if (registry == nullptr) return;
  const PlainLock guard(&registry->mu);
  registry->entries.erase(entry_);
}

const RunningWork* RunningWork::Find(LockClient* client,
                                     std::string_view lock) {
  Registry* const registry = RegistryOf(client);
  if (registry == nullptr) return nullptr;
  const PlainLock guard(&registry->mu);
  auto [first, at] = registry->entries.equal_range(std::this_thread::get_id());
  while (at != first) {
    if ((--at)->second->lease().lock_name() == lock) return at->second;
  }
  return nullptr;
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
