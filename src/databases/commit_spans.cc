// SPDX-License-Identifier: Apache-2.0

#include "src/databases/commit_spans.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/databases/assumptions.h"
#include "src/databases/database_set.h"
#include "src/databases/decision_format.h"
#include "src/internal/mutex_lock.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

absl::StatusOr<bool> HasRow(Database* database, const TxnId& id) {
  const auto rows = database->ReadDecisions(&id);
  if (!rows.ok()) return rows.status();
  return !rows->empty();
}

// Says why a missing row proves nothing, or returns "".
absl::StatusOr<std::string> DoubtAbout(Database* database, const TxnId& id) {
  const absl::StatusOr<bool> ended = HasRow(database, EndRow(id.coordinator));
  if (!ended.ok()) return ended.status();
  if (*ended) return "it had ended, and its decision was deleted";
  const absl::StatusOr<bool> begun = HasRow(database, BeginRow(id.coordinator));
  if (!begun.ok()) return begun.status();
  if (*begun) return "";
  // What a fail-over has lost does not come back.
  const absl::StatusOr<uint64_t> generation = database->ReadGeneration();
  if (!generation.ok()) return generation.status();
  if (*generation != GenerationOf(id)) return "";
  return "trivet_decision has lost the rows of its time: the table was emptied "
         "or restored, or they have expired after a day";
}

// Gives each open transaction a row first, so that recovery still aborts it.
absl::Status WriteEndRow(Database* database, const std::string& span,
                         const std::vector<TxnId>& open) {
  std::set<std::string> checked;
  for (const TxnId& id : open) {
    absl::Status status = CheckMaySettle(database, id, &checked);
    if (status.ok()) status = SettleIn(database, id).status();
    if (!status.ok()) return status;
  }
  return database->Settle(EndRow(span)).status();
}

}  // namespace

absl::Status CheckMaySettle(Database* commit_point, const TxnId& id,
                            std::set<std::string>* open) {
  if (!HasSpan(id) || !Decides(*commit_point, id) ||
      (open != nullptr && open->count(id.coordinator) > 0))
    return absl::OkStatus();
  const absl::StatusOr<std::string> doubt = DoubtAbout(commit_point, id);
  if (!doubt.ok()) return doubt.status();
  if (doubt->empty()) {
    if (open != nullptr) open->insert(id.coordinator);
    return absl::OkStatus();
  }
  const absl::StatusOr<bool> is_decided = HasRow(commit_point, id);
  if (!is_decided.ok() || *is_decided) return is_decided.status();
  return absl::FailedPreconditionError(absl::StrCat(
      commit_point->display_name(), " cannot tell the outcome of ",
      Quoted(id.ToString(), 200), ", because ", *doubt,
      ". Put the current data back, or wait if a server is replaying its log. "
      "Otherwise run `trivet txn resolve` without this database: commit if a "
      "database has the transaction's changes, and else abort"));
}

std::string CommitSpans::Enter(Database* commit_point, Clock::time_point now) {
  std::string stem = Stem(commit_point);
  // If the database cannot prepare, as with SQLite, the caller's branch may
  // hold the lock that a write needs.
  for (bool may_begin = commit_point->can_prepare();; may_begin = false) {
    {
      const MutexLock lock(&mu_);
      Current& current = current_[commit_point];
      // A span serves beyond its time, because Tend may come late.
      if (Span* const span = Find(commit_point, stem, now - kIdleSpanLength)) {
        if (!std::exchange(span->is_used, true))
          span->due = std::min(span->due, now + kSpanLength);
        ++span->running;
        return current.name;
      }
      if (!may_begin || now < current.next_try) return stem;
      current.next_try = now + kSpanLength;
    }
    Begin(commit_point, now).IgnoreError();  // Tend repeats and reports it.
  }
}

void CommitSpans::Leave(Database* commit_point, const TxnId& id, bool is_open) {
  const MutexLock lock(&mu_);
  tended_.insert(commit_point);
  const auto found = spans_.find(id.coordinator);
  if (found == spans_.end()) return;
  Span& span = found->second;
  --span.running;
  if (is_open && span.open.size() <= kOpenInSpanMax) span.open.push_back(id);
}

absl::Status CommitSpans::Tend(Database* commit_point, Clock::time_point now) {
  const std::string stem = Stem(commit_point);
  bool is_due = false;
  {
    const MutexLock lock(&mu_);
    if (tended_.count(commit_point) == 0) return absl::OkStatus();
    is_due = Find(commit_point, stem, now) == nullptr;
  }
  absl::Status status = is_due ? Begin(commit_point, now) : absl::OkStatus();
  status.Update(EndEarlier(commit_point));
  return WithContext(
      "cannot record this process's progress in trivet_decision, so a restore "
      "could go unnoticed",
      status);
}

void CommitSpans::Close(Database* commit_point) {
  {
    const MutexLock lock(&mu_);
    current_[commit_point] = {};
  }
  EndEarlier(commit_point).IgnoreError();  // The same as after a crash.
}

std::string CommitSpans::Stem(Database* commit_point) const {
  return CoordinatorName(commit_point->decision_table_id(),
                         commit_point->generation(), process_);
}

CommitSpans::Span* CommitSpans::Find(Database* commit_point,
                                     const std::string& stem,
                                     Clock::time_point due_min) {
  const auto found = spans_.find(current_[commit_point].name);
  if (found == spans_.end()) return nullptr;
  Span& span = found->second;
  return span.stem == stem && span.due >= due_min ? &span : nullptr;
}

absl::Status CommitSpans::Begin(Database* commit_point, Clock::time_point now) {
  const std::string stem = Stem(commit_point);
  std::string name;
  {
    const MutexLock lock(&mu_);
    name = SpanName(stem, ++count_);
  }
  if (const auto row = commit_point->Settle(BeginRow(name)); !row.ok())
    return row.status();
  const MutexLock lock(&mu_);
  spans_.emplace(name, Span{commit_point, stem, now + kIdleSpanLength});
  current_[commit_point] = {name};
  return absl::OkStatus();
}

absl::Status CommitSpans::EndEarlier(Database* commit_point) {
  std::vector<std::pair<std::string, Span>> earlier;
  {
    const MutexLock lock(&mu_);
    for (const auto& [name, span] : spans_) {
      if (span.commit_point == commit_point && span.running == 0 &&
          name != current_[commit_point].name)
        earlier.emplace_back(name, span);
    }
  }
  absl::Status status;
  for (const auto& [name, span] : earlier) {
    if (span.is_used && span.open.size() <= kOpenInSpanMax) {
      absl::Status written = WriteEndRow(commit_point, name, span.open);
      if (absl::IsUnavailable(written)) return written;
      status.Update(written);
    }
    const MutexLock lock(&mu_);
    spans_.erase(name);
  }
  return status;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
