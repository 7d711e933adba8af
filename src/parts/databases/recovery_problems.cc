// SPDX-License-Identifier: Apache-2.0

#include "src/parts/databases/recovery_problems.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/internal/problem_log.h"
#include "src/internal/runbooks.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/resource_calls.h"
#include "src/parts/databases/survey.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using UnfinishedPart = DatabasesStatus::UnfinishedBranch;

bool IsInResource(const UnfinishedPart& branch,
                  const std::vector<Database*>& databases) {
  return std::any_of(
      databases.begin(), databases.end(), [&](const Database* database) {
        return database->display_name() == branch.database &&
               absl::StartsWith(database->id(), kResourceIdPrefix);
      });
}

std::string CauseOf(const UnfinishedPart& branch,
                    const std::vector<Database*>& databases) {
  const bool may_quote_work =
      branch.state != UnfinishedPart::kInDoubt &&
      !branch.last_error.GetPayload(kLoggablePayload).has_value() &&
      IsInResource(branch, databases);
  if (!may_quote_work) return LogText(branch.last_error);
  return absl::StrCat(absl::StatusCodeToString(branch.last_error.code()), " ",
                      kWithheld);
}

}  // namespace

std::vector<Problem> ProblemsOf(const DatabasesStatus& status,
                                const std::vector<Database*>& databases,
                                const Outages& outages) {
  std::vector<Problem> problems;
  bool is_explained = status.health.ok();
  for (const auto& [database, error] : outages) {
    is_explained |= error == status.health;
    // The Problem's key is the database's position in the list, because its
    // name changes at the first connection.
    const auto position =
        std::find(databases.begin(), databases.end(), database);
    problems.push_back({"unhealthy",
                        "recovery cannot finish its work: " + LogText(error),
                        absl::StrCat(position - databases.begin()),
                        {},
                        error.code()});
  }
  if (!is_explained) {
    const auto source =
        std::find_if(status.unfinished.begin(), status.unfinished.end(),
                     [&](const UnfinishedPart& branch) {
                       return branch.last_error == status.health;
                     });
    problems.push_back(
        {"unhealthy",
         "recovery cannot finish its work: " +
             (source == status.unfinished.end() ? LogText(status.health)
                                                : CauseOf(*source, databases)),
         "",
         {},
         status.health.code()});
  }
  // Add a Problem for each unfinished branch. This does not flood the log: of
  // the Problems with the same name and database, ProblemLog logs only the
  // first.
  for (const UnfinishedPart& branch : status.unfinished) {
    const bool is_mixed = branch.state == UnfinishedPart::kMixed;
    problems.push_back(
        {is_mixed                                   ? "mixed"
         : branch.state == UnfinishedPart::kInDoubt ? "in_doubt"
                                                    : "unapplied",
         WithRunbook(is_mixed && !IsInResource(branch, databases)
                         ? runbook::kDatabaseFailOver
                         : runbook::kDatabaseBranchStuck,
                     absl::StrCat(branch.database,
                                  is_mixed ? " lacks committed transactions"
                                           : " has unfinished transactions",
                                  ", such as ", branch.id.ToString(), ": ",
                                  CauseOf(branch, databases))),
         branch.database,
         {},
         is_mixed ? absl::StatusCode::kDataLoss
                  : absl::StatusCode::kUnavailable});
  }
  for (Database* const database : databases)
    AddSafetyWarnings(database->ListRefusedChecks(), &problems);
  return problems;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
