// SPDX-License-Identifier: Apache-2.0

#include "src/cli/lock/holders.h"

#include <algorithm>
#include <cstddef>
#include <istream>
#include <memory>
#include <ostream>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/cli/lock/lock_run.h"
#include "src/cli/lock/reporter.h"
#include "src/cli/lock/store.h"
#include "src/cli/text.h"
#include "src/internal/status.h"
#include "src/internal/wait.h"
#include "src/lock/assumptions.h"
#include "src/lock/inspect_all.h"
#include "src/lock/jobs/job_names.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

std::vector<std::string> PartsOf(const std::string& lock,
                                 const LockBackendTraits& traits) {
  std::vector<std::string> names = internal::LeaseNamesOf(lock, traits);
  const bool is_shared = names.size() > 1;
  for (int limit = 1; is_shared && limit <= internal::kSlots; ++limit)
    names.push_back(internal::LineName(lock, limit));
  return names;
}

// Returns the names to read when the store's leases are not listed: the parts
// of the shared lock, and the job's records for common periods. A record's name
// contains the job's period, so only a listing can find every job.
std::vector<std::string> UsualNamesUnder(const std::string& lock,
                                         const LockBackendTraits& traits) {
  std::vector<std::string> names =
      PartsOf(lock + internal::kSharedSuffix, traits);
  for (const int minutes : {0, 1, 2, 5, 10, 15, 20, 30, 60, 120, 180, 240, 360,
                            480, 720, 1440, 10080}) {
    for (size_t place = 0; place < internal::kRecordPlaces; ++place)
      names.push_back(
          internal::JobPlaceName(lock, absl::Minutes(minutes), place));
  }
  const auto is_too_long = [&](const std::string& name) {
    return name.size() > traits.lock_name_max;
  };
  names.erase(std::remove_if(names.begin(), names.end(), is_too_long),
              names.end());
  return names;
}

}  // namespace

std::vector<ShownHolder> HolderStore::HoldersIn(
    const std::vector<HeldLease>& leases) {
  std::vector<ShownHolder> all;
  for (const HeldLease& lease : leases) {
    if (!internal::IsJobPlace(lease.lock)) all.emplace_back(lease);
  }
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return std::tie(a.lock, a.is_in_line, a.slot) <
           std::tie(b.lock, b.is_in_line, b.slot);
  });
  for (size_t i = 0; i < all.size(); ++i) {
    const bool precedes_slot = i + 1 < all.size() &&
                               all[i + 1].lock == all[i].lock &&
                               all[i + 1].slot != internal::kNoSlot;
    all[i].is_waiting = all[i].is_in_line ||
                        (all[i].slot == internal::kNoSlot && precedes_slot);
  }
  return all;
}

std::string ShownHolder::Foreigner() const {
  const std::string& name = holder.foreign_name;
  return name.empty() ? "a foreign client" : "a foreign client, " + Shown(name);
}

std::string ShownHolder::State(const char* if_exclusive) const {
  if (slot != internal::kNoSlot) return absl::StrCat("shared, slot ", slot);
  if (!is_waiting) return if_exclusive;
  return is_in_line ? "waiting in line" : "waiting at the gate";
}

std::string ShownHolder::Line() const {
  if (is_foreign())
    return absl::StrCat(Shown(stored.lock), ": held by ", Foreigner(), "\n");
  return absl::StrCat(Shown(lock), ": ", State("held"), ", token ",
                      ToString(holder.token), ", by ", Shown(holder.owner),
                      holder.is_broken ? " (broken)" : "", "\n");
}

absl::Status Confirm(const std::string& word, std::istream& in,
                     std::ostream& err) {
  err << "Type " << word << " to go on: " << std::flush;
  std::string answer;
  if (in >> answer && answer == word) return absl::OkStatus();
  return absl::CancelledError(
      "not confirmed, so nothing was changed; scripts can pass --yes");
}

int HolderStore::With(const StoreChoice& choice, std::ostream& out,
                      absl::FunctionRef<absl::Status(const HolderStore&)> use) {
  Reporter reporter;
  const absl::StatusOr<std::unique_ptr<ThreadExecutor>> executor =
      ThreadExecutor::Create({1});
  if (!executor.ok()) return ReportError(reporter, executor.status());
  const absl::StatusOr<std::unique_ptr<LockBackend>> backend =
      OpenStore(choice, executor->get(), &reporter);
  absl::Status missing = backend.status();
  if (!backend.ok() && !(absl::IsNotFound(missing) && choice.may_be_missing()))
    return ReportError(reporter, missing);
  absl::Status status = use(HolderStore(
      backend.ok() ? backend->get() : nullptr, executor->get(), &reporter,
      &missing, absl::StartsWithIgnoreCase(StoreUrl(choice), "redis")));
  if (backend.ok()) reporter.PrintWarnings(**backend);
  if (!missing.ok())
    reporter.Print(
        absl::StrCat("note: there is no such store: ", missing.message()));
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

template <typename Start>
absl::StatusOr<std::vector<HeldLease>> HolderStore::Read(Start start) const {
  if (!missing_->ok()) return std::vector<HeldLease>();
  auto leases = Call<std::vector<HeldLease>>(start);
  if (!internal::IsMissingTable(leases.status())) return leases;
  *missing_ = leases.status();
  return std::vector<HeldLease>();
}

absl::StatusOr<std::vector<ShownHolder>> HolderStore::Of(
    const std::string& lock) const {
  const auto leases = Read([&](MonotonicTime deadline, auto done) {
    internal::InspectAll(backend_, PartsOf(lock, backend_->Traits()), deadline,
                         std::move(done));
  });
  if (!leases.ok()) return leases.status();
  if (internal::IsJobPlace(lock))
    return std::vector<ShownHolder>(leases->begin(), leases->end());
  return HoldersIn(*leases);
}

absl::StatusOr<std::vector<HeldLease>> HolderStore::Under(
    const std::string& prefix) const {
  return Read([&](MonotonicTime deadline, auto done) {
    backend_->ListHeld(prefix, deadline, std::move(done));
  });
}

absl::StatusOr<std::vector<HeldLease>> HolderStore::UnderUnlessSlow(
    const std::string& prefix) const {
  if (!scans_ || !missing_->ok()) return Under(prefix);
  const absl::Duration limit = absl::Seconds(3);
  return internal::BlockUpTo<absl::StatusOr<std::vector<HeldLease>>>(
             limit,
             [&](auto done) {
               backend_->ListHeld(prefix, executor_->Now() + limit,
                                  std::move(done));
             })
      .value_or(absl::DeadlineExceededError(
          "the scan of all keys takes more than 3s; `trivet lock list --jobs` "
          "waits for it"));
}

absl::StatusOr<HolderStore::Related> HolderStore::RelatedTo(
    const std::string& lock) const {
  const auto listed = UnderUnlessSlow(lock + "#");
  if (listed.ok()) return Related{*listed, absl::OkStatus()};
  if (absl::IsUnimplemented(listed.status())) return Related();
  const auto usual = Read([&](MonotonicTime deadline, auto done) {
    internal::InspectAll(backend_, UsualNamesUnder(lock, backend_->Traits()),
                         deadline, std::move(done));
  });
  if (!usual.ok()) return usual.status();
  return Related{*usual, internal::WithContext(
                             "a job " + Brief(lock) +
                                 " with an unusual --once-per may be missed",
                             listed.status())};
}

absl::Status HolderStore::Release(const LeaseKey& key) const {
  return Call<bool>([&](MonotonicTime deadline, auto done) {
           backend_->Release(key, deadline, std::move(done));
         })
      .status();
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
