// SPDX-License-Identifier: Apache-2.0

#include "src/cli/lock/holders.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <ostream>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/cli/lock/lock_run.h"
#include "src/cli/lock/reporter.h"
#include "src/cli/lock/store.h"
#include "src/cli/text.h"
#include "src/internal/wait.h"
#include "src/lock/inspect_all.h"
#include "src/lock/once_mark.h"
#include "src/lock/shared_names.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

absl::StatusOr<std::vector<ShownHolder>> Sorted(
    const absl::StatusOr<std::vector<HeldLease>>& leases) {
  if (!leases.ok()) return leases.status();
  std::vector<ShownHolder> all(leases->begin(), leases->end());
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return std::tie(a.lock, a.slot) < std::tie(b.lock, b.slot);
  });
  for (size_t i = 0; i + 1 < all.size(); ++i) {
    all[i].is_waiting =
        all[i].slot == internal::kNoSlot && all[i + 1].lock == all[i].lock;
  }
  return all;
}

}  // namespace

std::string ShownHolder::Foreigner() const {
  const std::string& name = holder.foreign_name;
  return name.empty() ? "a foreign client" : "a foreign client, " + Shown(name);
}

std::string ShownHolder::Line() const {
  if (is_foreign())
    return absl::StrCat(Shown(stored.lock), ": held by ", Foreigner(), "\n");
  const std::string state = slot != internal::kNoSlot
                                ? absl::StrCat("shared, slot ", slot)
                                : (is_waiting ? "waiting" : "held");
  return absl::StrCat(Shown(lock), ": ", state, ", token ",
                      ToString(holder.token), ", by ", Shown(holder.owner),
                      holder.is_broken ? " (broken)" : "", "\n");
}

int HolderStore::With(const StoreChoice& choice, std::ostream& out,
                      absl::FunctionRef<absl::Status(const HolderStore&)> use) {
  Reporter reporter;
  const absl::StatusOr<std::unique_ptr<ThreadExecutor>> executor =
      ThreadExecutor::Create({1});
  if (!executor.ok()) return ReportError(reporter, executor.status());
  const absl::StatusOr<std::unique_ptr<LockBackend>> backend =
      OpenStore(choice, executor->get(), &reporter);
  if (!backend.ok()) return ReportError(reporter, backend.status());
  absl::Status status = use(HolderStore(backend->get(), executor->get()));
  reporter.PrintWarnings(**backend);
  if (!out.flush())
    status.Update(absl::DataLossError("the output could not be written"));
  return status.ok() ? 0 : ReportError(reporter, status);
}

// Calls `start` with a deadline and a callback.
template <typename T, typename Start>
absl::StatusOr<T> HolderStore::Call(Start start) const {
  return internal::BlockOn<absl::StatusOr<T>>(executor_, [&](auto done) {
    start(executor_->Now() + absl::Seconds(10), std::move(done));
  });
}

absl::StatusOr<std::vector<ShownHolder>> HolderStore::Of(
    const std::string& lock) const {
  const auto names = internal::LeaseNamesOf(lock, backend_->Traits());
  return Sorted(
      Call<std::vector<HeldLease>>([&](MonotonicTime deadline, auto done) {
        internal::InspectAll(backend_, names, deadline, std::move(done));
      }));
}

absl::StatusOr<std::vector<ShownHolder>> HolderStore::Under(
    const std::string& prefix) const {
  auto leases =
      Call<std::vector<HeldLease>>([&](MonotonicTime deadline, auto done) {
        backend_->ListHeld(prefix, deadline, std::move(done));
      });
  if (!leases.ok()) return leases.status();
  const auto is_mark = [](const HeldLease& lease) {
    return internal::IsMarkName(lease.lock);
  };
  leases->erase(std::remove_if(leases->begin(), leases->end(), is_mark),
                leases->end());
  return Sorted(leases);
}

absl::StatusOr<bool> HolderStore::Break(const HeldLease& lease) const {
  const LeaseKey key = {lease.lock, "", ""};
  return Call<bool>([&](MonotonicTime deadline, auto done) {
    backend_->BreakLease(key, lease.holder.token, deadline, std::move(done));
  });
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
