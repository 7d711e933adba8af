// SPDX-License-Identifier: Apache-2.0

#include "src/cli/lock/jobs.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/cli/text.h"
#include "src/lock/jobs/job_names.h"
#include "src/lock/jobs/job_record.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

std::string ShownJob::Schedule() const {
  return period == absl::ZeroDuration()
             ? "at most every interval"
             : "once per " + absl::FormatDuration(period);
}

const char* ShownJob::State() const {
  if (!run.has_value()) return "unknown";
  if (run->result == internal::JobRun::kStarted)
    return is_running ? "running" : "unknown";
  return run->result == internal::JobRun::kSucceeded ? "succeeded" : "failed";
}

std::string ShownJob::Line() const {
  const std::string head =
      absl::StrCat(Shown(lock), ": ", Schedule(), "; the last run ");
  if (!run.has_value()) return head + "was by a release that records no time\n";
  if (!is_running)
    return absl::StrCat(head, "began at ", run->Describe(), "\n");
  return absl::StrCat(head, "began at ", internal::UtcText(run->start), " on ",
                      run->host, ", and is running\n");
}

std::vector<ShownJob> JobsIn(const std::vector<HeldLease>& leases) {
  std::map<std::pair<std::string, absl::Duration>, internal::JobRecord> newest;
  std::map<std::string, uint64_t> tokens;
  for (const HeldLease& lease : leases) {
    const auto place = internal::ParseJobPlace(lease.lock);
    if (!place.has_value()) tokens[lease.lock] = lease.holder.token.value;
    const auto record = internal::JobRecord::Decode(lease.holder.owner);
    if (!place.has_value() || !record.ok()) continue;
    internal::JobRecord& known = newest[{place->lock, place->period}];
    if (known.IsOlderThan(*record)) known = *record;
  }
  std::vector<ShownJob> jobs;
  for (const auto& [job, record] : newest) {
    ShownJob& shown = jobs.emplace_back(
        ShownJob{job.first, job.second, internal::JobRun::In(record.lease_id)});
    shown.is_running = shown.run.has_value() &&
                       shown.run->result == internal::JobRun::kStarted &&
                       tokens[job.first] == record.token;
  }
  return jobs;
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
