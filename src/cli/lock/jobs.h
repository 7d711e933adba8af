// SPDX-License-Identifier: Apache-2.0
//
// The latest runs of jobs, as their records show them.

#ifndef TRIVET_SRC_CLI_LOCK_JOBS_H_
#define TRIVET_SRC_CLI_LOCK_JOBS_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "src/lock/jobs/job_record.h"
#include "trivet/config.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

struct ShownJob {
  // Such as "once per 1h" or "at most every interval".
  std::string Schedule() const;
  // Returns this job's line in the output of `trivet lock status`.
  std::string Line() const;
  // "running", "succeeded", "failed" or "unknown".
  const char* State() const;

  std::string lock;
  absl::Duration period;                // 0 for a job with an interval.
  std::optional<internal::JobRun> run;  // Releases before 0.8 record none.
  bool is_running = false;
};

// Returns the jobs that have records in `leases`, sorted by lock. `leases` must
// include the jobs' locks, if those are held.
std::vector<ShownJob> JobsIn(const std::vector<HeldLease>& leases);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_LOCK_JOBS_H_
