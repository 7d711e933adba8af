// SPDX-License-Identifier: Apache-2.0

#include "src/cli/lock/lock_status.h"

#include <cstddef>
#include <ostream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "src/cli/json_text.h"
#include "src/cli/lock/holders.h"
#include "src/cli/lock/jobs.h"
#include "src/cli/text.h"
#include "src/lock/jobs/job_record.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

const char* ModeOf(const ShownHolder& shown) {
  if (shown.slot != internal::kNoSlot) return "shared";
  return shown.is_waiting ? "waiting" : "exclusive";
}

std::string WholeSeconds(absl::Duration time) {
  if (time <= absl::ZeroDuration()) return "0s";
  return absl::FormatDuration(absl::Ceil(time, absl::Seconds(1)));
}

std::string TableOf(const std::vector<ShownHolder>& holders) {
  if (holders.empty()) return "no lock is held\n";
  std::vector<std::vector<std::string>> rows = {
      {"LOCK", "MODE", "TOKEN", "REMAINING", "HOLDER"}};
  for (const ShownHolder& shown : holders) {
    const LeaseHolder& holder = shown.holder;
    std::string mode = shown.State("exclusive");
    if (holder.is_broken) mode += ", broken";
    rows.push_back(
        {Shown(shown.lock), mode,
         shown.is_foreign() ? "-" : ToString(holder.token),
         holder.remaining.has_value() ? WholeSeconds(*holder.remaining) : "-",
         shown.is_foreign() ? shown.Foreigner() : Shown(holder.owner)});
  }
  return Columns(rows);
}

std::string JsonOf(const std::vector<ShownHolder>& holders) {
  Json all = Json::array();
  for (const ShownHolder& shown : holders) {
    const LeaseHolder& holder = shown.holder;
    all.push_back(Json{
        {"lock", JsonText(shown.lock)},
        {"mode", ModeOf(shown)},
        {"slot", shown.slot == internal::kNoSlot ? Json() : Json(shown.slot)},
        {"holder", shown.is_foreign() ? Json() : JsonText(holder.owner)},
        {"token", shown.is_foreign() ? Json() : Json(ToString(holder.token))},
        {"remaining_seconds",
         holder.remaining.has_value()
             ? Json(absl::ToDoubleSeconds(
                   absl::Trunc(*holder.remaining, absl::Milliseconds(1))))
             : Json()},
        {"broken", holder.is_broken}});
    if (shown.is_waiting)
      all.back()["waits_at"] = shown.is_in_line ? "line" : "gate";
    if (!holder.foreign_name.empty())
      all.back()["foreign_holder"] = JsonText(holder.foreign_name);
  }
  return all.dump(2) + "\n";
}

std::string CauseOf(const internal::JobRun& run) {
  return absl::StrReplaceAll(run.result, {{"_", " "}});
}

std::string TableOf(const std::vector<ShownJob>& jobs, size_t rows_max) {
  std::vector<std::vector<std::string>> rows = {
      {"JOB", "SCHEDULE", "LAST RUN", "HOST", "RESULT"}};
  for (const ShownJob& job : jobs) {
    if (rows.size() > rows_max) break;
    std::string result = job.State();
    if (result == "failed" && job.run.has_value())
      result += ": " + CauseOf(*job.run);
    rows.push_back(
        {Shown(job.lock), job.Schedule(),
         job.run.has_value() ? internal::UtcText(job.run->start) : "-",
         job.run.has_value() ? job.run->host : "-", result});
  }
  return Columns(rows) +
         (jobs.size() > rows_max ? "and more; use --jobs or a prefix\n" : "");
}

std::string JsonOf(const std::vector<ShownJob>& jobs) {
  Json all = Json::array();
  for (const ShownJob& job : jobs) {
    const std::string result = job.State();
    all.push_back(
        Json{{"job", JsonText(job.lock)},
             {"period_seconds", job.period == absl::ZeroDuration()
                                    ? Json()
                                    : Json(absl::ToInt64Seconds(job.period))},
             {"started", job.run.has_value()
                             ? Json(internal::UtcText(job.run->start))
                             : Json()},
             {"host", job.run.has_value() ? Json(job.run->host) : Json()},
             {"result", result},
             {"cause", job.run.has_value() && result == "failed"
                           ? Json(CauseOf(*job.run))
                           : Json()}});
  }
  return all.dump(2) + "\n";
}

// A user who lacks the right to list leases still sees the lock's holders.
absl::Status ShowLock(const HolderStore& store, const std::string& lock,
                      std::ostream& out) {
  const auto holders = store.Of(lock);
  if (!holders.ok()) return holders.status();
  if (holders->empty()) out << Shown(lock) << ": free\n";
  for (const ShownHolder& holder : *holders) out << holder.Line();
  if (internal::IsSharedName(lock)) return absl::OkStatus();
  const auto found = store.RelatedTo(lock);
  const absl::Status gap = found.ok() ? found->gap : found.status();
  if (!gap.ok()) store.Note(std::string(gap.message()));
  std::vector<HeldLease> related =
      found.value_or(HolderStore::Related()).leases;
  for (const ShownHolder& holder : HolderStore::HoldersIn(related)) {
    if (holder.lock == lock + internal::kSharedSuffix) out << holder.Line();
  }
  for (const ShownHolder& holder : *holders) related.push_back(holder.stored);
  for (const ShownJob& job : JobsIn(related)) {
    if (job.lock == lock) out << job.Line();
  }
  return absl::OkStatus();
}

}  // namespace

int ShowLocks(const LockStatus& status, std::ostream& out) {
  return HolderStore::With(status.store, out, [&](const HolderStore& store) {
    absl::Status result;
    for (const std::string& lock : status.locks) {
      if (result.ok()) result = ShowLock(store, lock, out);
    }
    return result;
  });
}

int ListLocks(const LockList& list, std::ostream& out) {
  constexpr size_t kJobsBesideLocksMax = 20;
  return HolderStore::With(list.store, out, [&](const HolderStore& store) {
    const auto leases = store.Under(list.prefix);
    if (!leases.ok()) return leases.status();
    const std::vector<ShownHolder> holders = HolderStore::HoldersIn(*leases);
    const std::vector<ShownJob> jobs = JobsIn(*leases);
    if (!list.jobs) {
      out << (list.json ? JsonOf(holders) : TableOf(holders));
      if (!list.json && !jobs.empty())
        out << "\n" << TableOf(jobs, kJobsBesideLocksMax);
      return absl::OkStatus();
    }
    if (leases->size() - holders.size() >= LockBackend::kListedMax) {
      return absl::ResourceExhaustedError(
          absl::StrCat(LockBackend::kListedMax,
                       " jobs or more have this prefix; use a longer one"));
    }
    out << (list.json ? JsonOf(jobs) : TableOf(jobs, jobs.size()));
    return absl::OkStatus();
  });
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
