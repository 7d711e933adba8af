// SPDX-License-Identifier: Apache-2.0

#include "src/txn/status/append_watch.h"

#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/event_names.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/txn/log_writer.h"
#include "src/txn/status/role_problems.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

uint64_t AppendWatch::Begin(MonotonicTime now) {
  const MutexLock lock(&mu_);
  begins_.push_back(now);
  return completed_ + begins_.size();
}

void AppendWatch::Complete(uint64_t append, bool is_ok) {
  const MutexLock lock(&mu_);
  // An error stops the role, whatever its order.
  if (++completed_ < append && is_ok) has_reordered_ = true;
  begins_.pop_front();
}

void AppendWatch::Drop() {
  const MutexLock lock(&mu_);
  has_dropped_ = true;
}

void AppendWatch::Warn(MonotonicTime now, RoleReport* report) const {
  constexpr absl::Duration kOverdue = absl::Seconds(10);
  const MutexLock lock(&mu_);
  Problem problem;
  if (has_dropped_) {
    problem = {"log_faulty",
               "LogStore::Append has destroyed its `done` without calling it, "
               "so transactions wait for ever; call it after an error too, and "
               "reopen the role"};
  } else if (has_reordered_) {
    problem = {"log_faulty",
               "LogStore::Append has completed before an earlier append, which "
               "can stall transactions; complete appends in their order, and "
               "reopen the role"};
  } else if (!begins_.empty() && now - begins_.front() >= kOverdue) {
    problem = {
        event_name::kLogStalled,
        "transactions wait, because " +
            std::string(AppendIsOverdue(now - begins_.front()).message())};
  } else {
    return;
  }
  report->status.obstacle = absl::UnavailableError(problem.message);
  report->Warn(std::move(problem));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
