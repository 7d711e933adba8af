// SPDX-License-Identifier: Apache-2.0

#include "src/txn/status/role_problems.h"

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/event_names.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/internal/sql_state.h"
#include "trivet/host/event_log.h"
#include "trivet/txn/role_status.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// An unfinished branch is logged as a problem from this age on. A healthy
// branch can be in doubt for prepare_timeout, so this is twice that option's
// default.
constexpr absl::Duration kOldBranch = absl::Seconds(10);

// `branch` is the first of `count` with the same state and peer.
Problem ProblemOf(const UnfinishedBranch& branch, int count) {
  const absl::Status& error = branch.last_error;
  std::string cause = LogText(error);
  const std::string peer = Quoted(branch.peer);
  Problem problem;
  switch (branch.state) {
    case UnfinishedBranch::kInDoubt:
      problem = {
          event_name::kInDoubt,
          "branches keep their locks until coordinator " + peer + " answers"};
      break;
    case UnfinishedBranch::kUnacknowledged:
      problem = {event_name::kUnacknowledged,
                 "commits wait for participant " + peer};
      break;
    case UnfinishedBranch::kUnapplied:
      problem = {event_name::kUnapplied,
                 "branches keep their locks until the resource finishes them"};
      cause =
          absl::StrCat(absl::StatusCodeToString(error.code()), " ", kWithheld);
      break;
    case UnfinishedBranch::kMixed:
      problem = {event_name::kMixed,
                 "an operator and coordinator " + peer +
                     " have decided differently, so the data needs a repair"};
      problem.code = absl::StatusCode::kDataLoss;
      cause = kWithheld;
      break;
  }
  problem.key = branch.peer;
  absl::StrAppend(&problem.message, ": ", branch.id.ToString(),
                  count > 1 ? absl::StrCat(" and ", count - 1, " more") : "",
                  error.ok() ? "" : "; the last error is " + cause);
  if (branch.state != UnfinishedBranch::kMixed)
    problem.message = WithRunbook(runbook::kRequestStuck, problem.message);
  return problem;
}

}  // namespace

void RoleReport::Warn(Problem warning, const std::string& resource_text) {
  status.warnings.push_back(warning.message + resource_text);
  if (!resource_text.empty())
    absl::StrAppend(&warning.message, SqlStateIn(resource_text), kWithheld);
  problems.push_back(std::move(warning));
}

std::vector<Problem> RoleReport::TakeProblems() {
  struct Group {
    const UnfinishedBranch* first;
    int count;
  };
  std::map<std::pair<UnfinishedBranch::State, std::string>, Group> groups;
  for (const UnfinishedBranch& branch : status.unfinished) {
    if (branch.age < kOldBranch && branch.state != UnfinishedBranch::kMixed)
      continue;
    ++groups.try_emplace({branch.state, branch.peer}, Group{&branch, 0})
          .first->second.count;
  }
  for (const auto& [kind, group] : groups)
    problems.push_back(ProblemOf(*group.first, group.count));
  return std::move(problems);
}

void LogStop(const ProblemLog& log, const absl::Status& why) {
  // Being deposed is only a warning, because a successor has taken over.
  log.Write(absl::IsAborted(why) ? LogEvent::Level::kWarning
                                 : LogEvent::Level::kError,
            event_name::kStopped, "it has stopped for good: " + LogText(why));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
