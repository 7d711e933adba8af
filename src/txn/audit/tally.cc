// SPDX-License-Identifier: Apache-2.0

#include "src/txn/audit/tally.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/txn/codec.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

// How the resource's data differs from what the coordinator has recorded.
struct Difference {
  bool IsEmpty() const { return !IsInData() && missing == 0; }
  bool IsInData() const {
    return !lost.empty() || missing > 0 || last.has_value();
  }

  // The commits that have neither a prepared branch nor a marker.
  std::vector<TxnNumber> lost;
  // The number of commits that the data lacks. It is negative if the data has
  // more commits than the coordinator has counted.
  int64_t missing = 0;
  bool is_counted = true;
  // The participant's last commit, if the data has lost it and `lost` does not
  // list it.
  std::optional<TxnNumber> last = std::nullopt;
  // Whether the statement's count covers the number `last`.
  bool counts_last = false;
};

std::vector<TxnNumber> PendingIn(const CommitStatement& statement) {
  std::vector<TxnNumber> pending = statement.undecided;
  pending.insert(pending.end(), statement.unacknowledged.begin(),
                 statement.unacknowledged.end());
  return pending;
}

// Returns the count that the tally should have: the coordinator's count of
// acknowledged commits, minus those that have a marker at or above the horizon.
int64_t CountBelowHorizon(const Tally& tally, const CommitStatement& statement,
                          MarkerTables* tables) {
  return static_cast<int64_t>(
      statement.acknowledged -
      static_cast<uint64_t>(tables->CountMarkers(tally.horizon, statement.next,
                                                 PendingIn(statement))));
}

// Returns the commits that have neither a prepared branch nor a marker. The
// branches are read first, so that a branch that commits between the two reads
// is found by its marker.
std::vector<TxnNumber> FindLost(const Tally& tally, const AuditRequest& request,
                                MarkerTables* tables) {
  std::set<TxnNumber> lost(request.lost.begin(), request.lost.end());
  if (const std::optional<CommitStatement>& statement = request.statement) {
    // A loss below the coordinator's horizon shows in the count instead.
    lost.erase(lost.begin(), lost.lower_bound(request.horizon));
    lost.insert(statement->unacknowledged.begin(),
                statement->unacknowledged.end());
  }
  lost.erase(lost.begin(), lost.lower_bound(tally.horizon));
  if (lost.empty()) return {};
  for (const TxnNumber prepared : tables->ListBranches()) lost.erase(prepared);
  std::vector<TxnNumber> unmarked;
  for (const TxnNumber number : lost) {
    if (!tables->HasMarker(number)) unmarked.push_back(number);
  }
  return unmarked;
}

// Checks that the participant's last commit is still in the data. The counts
// miss its loss if the coordinator's log was restored together with the data.
void CompareLastCommit(const Tally& tally, const CommitStatement& statement,
                       TxnNumber last, MarkerTables* tables,
                       Difference* difference) {
  const auto has_last = [last](const std::vector<TxnNumber>& numbers) {
    return std::count(numbers.begin(), numbers.end(), last) > 0;
  };
  AuditRequest alone;
  alone.lost = {last};
  if (has_last(difference->lost) || MayHaveCommitted(last, tables) ||
      FindLost(tally, alone, tables).empty())
    return;
  difference->last = last;
  difference->counts_last =
      last < statement.next && !has_last(PendingIn(statement));
}

Difference Compare(const Tally& tally, const AuditRequest& request,
                   MarkerTables* tables) {
  Difference difference = {FindLost(tally, request, tables)};
  difference.is_counted = request.statement.has_value();
  if (request.statement && tally.count && request.horizon >= tally.horizon) {
    difference.missing =
        CountBelowHorizon(tally, *request.statement, tables) - *tally.count;
    if (request.last_commit) {
      CompareLastCommit(tally, *request.statement, *request.last_commit, tables,
                        &difference);
    }
  }
  return difference;
}

// A finding begins with these words if the coordinator's log lacks commits, and
// the data has lost no prepared branch.
constexpr char kLogOfCoordinator[] = "the log of ";

std::string Explain(const std::string& coordinator,
                    const Difference& difference) {
  constexpr size_t kShownMax = 20;
  std::vector<std::string> facts;
  if (const size_t count = difference.lost.size(); count > 0) {
    std::string ids;
    for (size_t i = 0; i < std::min(count, kShownMax); ++i)
      absl::StrAppend(&ids, " ",
                      TxnId{coordinator, difference.lost[i]}.ToString());
    facts.push_back(
        absl::StrCat("the data has lost the prepared branch of ", count,
                     count == 1 ? " commit" : " commits",
                     ", by a dump, a restore or a rollback by hand:", ids,
                     count > kShownMax ? " ..." : ""));
  }
  if (!facts.empty() && !difference.is_counted)
    facts.emplace_back(
        "there is no count to compare, so earlier commits may be missing "
        "too");
  const std::string name = Quoted(coordinator, coordinator.size());
  if (difference.missing > 0) {
    facts.push_back(
        absl::StrCat("the data lacks ", difference.missing,
                     " of the commits that it has confirmed to ", name,
                     ", so it was restored, failed over or replaced"));
  } else if (difference.missing < 0) {
    facts.push_back(absl::StrCat(
        kLogOfCoordinator, name, " lacks ", -difference.missing,
        " of the commits in the data, so that log has gone back in "
        "time, or a branch was committed by hand"));
  }
  if (difference.last && difference.missing <= 0) {
    facts.push_back(absl::StrCat(
        "the data lacks ", TxnId{coordinator, *difference.last}.ToString(),
        ", which the participant has applied; no count shows that, so earlier "
        "commits may be missing too"));
  }
  return absl::StrJoin(facts, "; ");
}

// Advances the tally's horizon towards `limit`, but never past a prepared
// branch. Otherwise no audit would notice if an operator committed that branch
// directly in the database.
void Advance(TxnNumber limit, Tally* tally, MarkerTables* tables) {
  if (limit <= tally->horizon) return;
  for (const TxnNumber prepared : tables->ListBranches())
    limit = std::min(limit, prepared);
  if (limit <= tally->horizon) return;
  if (tally->count)
    *tally->count += tables->CountMarkers(tally->horizon, limit, {});
  tally->horizon = limit;
}

// Audits the data when there is no count to compare. A loss can then show only
// in an earlier finding, or in a missing marker of the last commit.
absl::StatusOr<std::string> CheckWithoutCount(const std::string& coordinator,
                                              const AuditRequest& request,
                                              Tally tally,
                                              MarkerTables* tables) {
  absl::StatusOr<std::string> earlier =
      request.statement ? "" : ReviewFinding(coordinator, "", tables);
  if (!earlier.ok() || !earlier->empty() || !request.last_commit)
    return earlier;
  AuditRequest alone;
  alone.lost = {*request.last_commit};
  const Difference difference = Compare(tally, alone, tables);
  tally.finding = EncodeAudit(alone);
  if (!difference.IsEmpty()) tables->WriteTally(tally);
  if (!tables->status().ok()) return tables->status();
  return Explain(coordinator, difference);
}

// Repeats the comparison of the stored finding, and returns what still differs.
absl::StatusOr<Difference> CompareAgain(const Tally& tally,
                                        MarkerTables* tables) {
  if (!tables->status().ok()) return tables->status();
  if (tally.finding.empty()) return Difference();
  const std::optional<AuditRequest> request = DecodeAudit(tally.finding);
  if (request) return Compare(tally, *request, tables);
  return absl::UnimplementedError(
      "trivet_tally has a finding that this trivet cannot read; use a newer "
      "one");
}

// Adds a marker for the participant's last commit if it has none, because every
// audit looks for that marker. The count is lowered to keep the total the same.
void AcceptLastCommit(std::optional<TxnNumber> last, Tally* tally,
                      MarkerTables* tables) {
  if (!last || *last < tally->horizon || tables->HasMarker(*last)) return;
  tables->AddMarkerOfLoss(*last);
  if (tally->count) --*tally->count;
}

void Accept(const Difference& difference, Tally* tally, MarkerTables* tables) {
  for (const TxnNumber lost : difference.lost) tables->AddMarkerOfLoss(lost);
  if (tally->count) *tally->count += difference.missing;
  if (difference.counts_last) {
    AcceptLastCommit(difference.last, tally, tables);
  } else if (difference.last) {
    tables->AddMarkerOfLoss(*difference.last);
  }
  tally->finding.clear();
}

// Builds an audit's request from the logs. It is the request that would result
// if the coordinator had the same horizon as the tally, and no undecided
// transactions.
AuditRequest RequestFor(const LoggedAccount& account, const Tally& tally,
                        bool has_count) {
  AuditRequest request;
  request.horizon = tally.horizon;
  if (!has_count) {
    request.lost = account.unended;
    if (account.last_commit) request.lost.push_back(*account.last_commit);
    return request;
  }
  request.last_commit = account.last_commit;
  CommitStatement& statement = request.statement.emplace();
  statement.next = {std::numeric_limits<int64_t>::max(), 0};
  for (const TxnNumber number : account.unended) {
    if (number >= tally.horizon) statement.unacknowledged.push_back(number);
  }
  statement.acknowledged = account.commits - statement.unacknowledged.size();
  return request;
}

bool IsSame(const Tally& a, const Tally& b) {
  return a.horizon == b.horizon && a.count == b.count && a.origin == b.origin &&
         a.finding == b.finding;
}

}  // namespace

absl::StatusOr<AuditResult> RunAudit(const std::string& coordinator,
                                     const AuditRequest& request,
                                     MarkerTables* tables) {
  AuditResult result;
  if (request.waive_below) {
    Waive(*request.waive_below, tables);
    if (!tables->status().ok()) return tables->status();
    return result;
  }
  const std::optional<Tally> stored = tables->ReadTally();
  // A resource without a tally starts with a count of 0.
  Tally tally = stored.value_or(Tally());
  const std::optional<CommitStatement>& statement = request.statement;
  const bool is_current = request.horizon >= tally.horizon;
  const bool adopts =
      statement &&
      (!tally.count || (stored && stored->origin != statement->origin));
  if (!statement || adopts) {
    const auto finding = CheckWithoutCount(coordinator, request, tally, tables);
    if (!finding.ok()) return finding.status();
    result.finding = *finding;
    // Without a statement or a horizon, the coordinator has not answered at
    // all, so there is nothing more to compare.
    if (!finding->empty() || (!statement && request.horizon == TxnNumber()))
      return result;
  }
  if (statement && is_current) {
    if (adopts) tally.count = CountBelowHorizon(tally, *statement, tables);
    tally.origin = statement->origin;
  }
  const Difference difference = Compare(tally, request, tables);
  result.is_conclusive = is_current || !statement || !tally.count;
  result.finding = Explain(coordinator, difference);
  if (!difference.IsEmpty()) {
    tally.finding = EncodeAudit(request);
  } else if (is_current) {
    tally.finding.clear();
    Advance(std::min(request.horizon, request.advance_to), &tally, tables);
  }
  const std::optional<TxnNumber> last = tables->LastMarker();
  result.seen = last ? std::max(tally.horizon, After(*last)) : tally.horizon;
  // The coordinator's log lacks commits, so the coordinator must stop (CO-35).
  // If the log has lost only the end of a term, no marker is above its next
  // number. So `seen` is set to a number in an epoch that has not begun.
  if (statement && difference.missing < 0 && difference.lost.empty())
    result.seen = std::max(result.seen, {statement->next.epoch + 1, 0});
  if (!stored || !IsSame(*stored, tally)) tables->WriteTally(tally);
  if (!tables->status().ok()) return tables->status();
  return result;
}

void Waive(TxnNumber end, MarkerTables* tables) {
  Tally tally = tables->ReadTally().value_or(Tally());
  tally.horizon = std::max(tally.horizon, end);
  tally.count.reset();
  tables->WriteTally(tally);
}

// The marker is read before the horizon. If the marker is deleted concurrently,
// the horizon has already passed it, and the second read sees that.
bool MayHaveCommitted(TxnNumber number, MarkerTables* tables) {
  return tables->HasMarker(number) ||
         number < tables->ReadTally().value_or(Tally()).horizon;
}

absl::Status CheckCommitted(TxnNumber number, MarkerTables* tables) {
  if (MayHaveCommitted(number, tables) || !tables->status().ok())
    return tables->status();
  return absl::DataLossError("the branch is neither prepared nor committed");
}

absl::StatusOr<std::string> ReviewFinding(const std::string& coordinator,
                                          const std::string& accepted,
                                          MarkerTables* tables) {
  Tally tally = tables->ReadTally().value_or(Tally());
  const absl::StatusOr<Difference> difference = CompareAgain(tally, tables);
  if (!difference.ok()) return difference.status();
  std::string text = Explain(coordinator, *difference);
  if (!text.empty() && text == accepted) {
    Accept(*difference, &tally, tables);
    tables->WriteTally(tally);
  }
  if (!tables->status().ok()) return tables->status();
  return text;
}

absl::Status CheckNoStoredLoss(const std::string& coordinator,
                               MarkerTables* tables, const char* own_remedy) {
  const absl::StatusOr<Difference> difference =
      CompareAgain(tables->ReadTally().value_or(Tally()), tables);
  if (!tables->status().ok()) return tables->status();
  if (!difference.ok() || !difference->IsInData()) return difference.status();
  return ErrorOfFinding(Explain(coordinator, *difference), own_remedy);
}

absl::Status ErrorOfFinding(const std::string& finding,
                            const char* own_remedy) {
  return absl::DataLossError(DescribeLoss(
      absl::StartsWith(finding, kLogOfCoordinator)
          ? runbook::kCoordinatorLogRestored
          : runbook::kParticipantDataLost,
      finding,
      ". Put the current data or log back, or run `trivet txn "
      "accept` with the logs and the databases, or call AcceptLoss; "
      "then restart the participant",
      own_remedy));
}

absl::StatusOr<Review> ReviewAgainstLogs(const std::string& coordinator,
                                         const LoggedAccount& account,
                                         const std::string& accepted,
                                         MarkerTables* tables) {
  const std::optional<Tally> stored = tables->ReadTally();
  Tally tally = stored.value_or(Tally());
  const bool has_count = account.origin && tally.count &&
                         (!stored || stored->origin == *account.origin);
  const absl::StatusOr<Difference> earlier = CompareAgain(tally, tables);
  if (!earlier.ok()) return earlier.status();
  const Difference difference =
      has_count || earlier->IsEmpty()
          ? Compare(tally, RequestFor(account, tally, has_count), tables)
          : *earlier;
  // Even if the data now agrees with the logs, a loss that an earlier audit has
  // found in the data must still be reported.
  const bool shows_earlier = difference.IsEmpty() && earlier->IsInData();
  const Difference& shown = shows_earlier ? *earlier : difference;
  const bool lacks_last = has_count && shown.last && difference.missing == 0;
  Review review = {Explain(coordinator, shown),
                   difference.missing < 0 || lacks_last};
  if (!review.text.empty() && review.text == accepted) {
    Accept(difference, &tally, tables);
    if (has_count) tally.origin = *account.origin;
    AcceptLastCommit(account.last_commit, &tally, tables);
    AcceptLastCommit(earlier->last, &tally, tables);
    tables->WriteTally(tally);
  }
  if (!tables->status().ok()) return tables->status();
  return review;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
