// SPDX-License-Identifier: Apache-2.0
//
// Tend is called periodically, and replaces the current span with a new span.

#include "src/parts/databases/commit_spans.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "src/internal/mutex.h"
#include "src/internal/status.h"
#include "src/parts/databases/assumptions.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/decisions.h"
#include "src/parts/databases/recovery_clock.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// A span is due for replacement this long after its first transaction. Spans
// are short, because a crash leaves the current span without an end row, and
// all of that span's rows then stay for kLongRetention.
constexpr std::chrono::seconds kSpanLength(45);

}  // namespace

TxnId CommitSpans::Enter(Database* commit_point, RecoveryTime now) {
  const std::string stem = Stem(commit_point);
  // If the commit point cannot prepare, as with SQLite, the calling transaction
  // may hold that database's write lock. Writing a begin row here would then
  // wait for the caller's own lock. So only Tend begins spans on such a
  // database.
  for (bool may_begin = commit_point->can_prepare();; may_begin = false) {
    {
      const MutexLock lock(&mu_);
      Current& current = current_[commit_point];
      mu_.Await(WhenSet(&current.is_known));
      // A span still accepts transactions after it is due for replacement,
      // because Tend may replace it late.
      if (Span* const span = Find(commit_point, stem, now - kIdleSpanLength)) {
        if (!std::exchange(span->is_used, true))
          span->due = std::min(span->due, now + kSpanLength);
        ++span->running;
        return *in_progress_.insert({current.name, {0, ++sequence_}}).first;
      }
      if (!may_begin || now < current.next_try)
        return *in_progress_.insert({stem, {0, ++sequence_}}).first;
      current.next_try = now + kSpanLength;
      current.is_known = false;
    }
    if (Begin(commit_point, now).ok()) continue;
    const MutexLock lock(&mu_);
    // The begin row could not be written, so this transaction gets no span. The
    // error is ignored here, because Tend tries the write again and reports a
    // failure.
    current_[commit_point].is_known = true;
  }
}

void CommitSpans::Leave(Database* commit_point, const TxnId& id,
                        CommitEnding ending) {
  const MutexLock lock(&mu_);
  tended_.insert(commit_point);
  for (const Database* const database : ending.prepared)
    prepares_[database] = std::max(prepares_[database], id.number.sequence);
  if (ending.kind == CommitEnding::kCommitted)
    return unmarked_[commit_point].push_back(id);
  Span* const span = Remove(id);
  if (span == nullptr) return;
  if (ending.kind == CommitEnding::kOpen) {
    span->open.push_back(id);
  } else if (!ending.prepared.empty()) {
    span->rollbacks.push_back({id, std::move(ending.prepared), sequence_});
  }
}

CommitSpans::Span* CommitSpans::Remove(const TxnId& id) {
  in_progress_.erase(id);
  const auto found = spans_.find(id.coordinator);
  if (found == spans_.end()) return nullptr;
  --found->second.running;
  return &found->second;
}

bool CommitSpans::IsInProgress(const TxnId& id) {
  const MutexLock lock(&mu_);
  return in_progress_.count(id) > 0;
}

std::set<TxnId> CommitSpans::AllInProgress() {
  const MutexLock lock(&mu_);
  return in_progress_;
}

CommitSpans::Prepares CommitSpans::prepares() {
  const MutexLock lock(&mu_);
  return prepares_;
}

void CommitSpans::ConfirmRollbacks(
    const Prepares& prepares,
    absl::FunctionRef<bool(const Database*, const TxnId&)> is_gone) {
  const MutexLock lock(&mu_);
  for (auto& [name, span] : spans_) {
    for (Rollback& rollback : span.rollbacks) {
      const auto is_durable = [&](const Database* database) {
        const auto latest = prepares.find(database);
        const bool has_synced =
            latest != prepares.end() && latest->second > rollback.last_sequence;
        return has_synced && is_gone(database, rollback.id);
      };
      auto& left = rollback.unconfirmed;
      left.erase(std::remove_if(left.begin(), left.end(), is_durable),
                 left.end());
    }
  }
}

void CommitSpans::MarkCommits(Database* commit_point) {
  std::vector<TxnId> kept;
  // `forgotten` gets the commits that belong to no span, whose rows may be
  // deleted soon. `kept` gets the other commits, whose rows must stay until
  // their span ends.
  std::vector<TxnId> forgotten;
  {
    const MutexLock lock(&mu_);
    for (TxnId& id : std::exchange(unmarked_[commit_point], {})) {
      Span* const span = Remove(id);
      if (span != nullptr) span->commits.push_back(id.number);
      (span != nullptr ? kept : forgotten).push_back(std::move(id));
    }
  }
  if (absl::IsUnimplemented(
          RetainAll(commit_point, kept, Database::RowRetention::kLong)))
    forgotten.insert(forgotten.end(), kept.begin(), kept.end());
  if (!forgotten.empty()) commit_point->Forget(forgotten).IgnoreError();
}

absl::Status CommitSpans::Tend(Database* commit_point, RecoveryTime now,
                               bool may_end) {
  const std::string stem = Stem(commit_point);
  bool is_due = false;
  {
    const MutexLock lock(&mu_);
    if (tended_.count(commit_point) == 0) return absl::OkStatus();
    is_due = Find(commit_point, stem, now) == nullptr;
  }
  absl::Status status = is_due ? Begin(commit_point, now) : absl::OkStatus();
  if (may_end) status.Update(EndEarlier(commit_point));
  return WithContext(
      "cannot record this process's progress in trivet_decision, so a restore "
      "could go unnoticed",
      status);
}

void CommitSpans::Close(Database* commit_point) {
  MarkCommits(commit_point);
  {
    const MutexLock lock(&mu_);
    current_[commit_point] = {};
  }
  // An error is ignored. The spans then have no end row, as after a crash.
  EndEarlier(commit_point).IgnoreError();
}

std::string CommitSpans::Stem(Database* commit_point) const {
  return CoordinatorName(commit_point->decision_table_id(),
                         commit_point->generation(), process_);
}

CommitSpans::Span* CommitSpans::Find(Database* commit_point,
                                     const std::string& stem,
                                     RecoveryTime due_min) {
  const auto found = spans_.find(current_[commit_point].name);
  if (found == spans_.end()) return nullptr;
  Span& span = found->second;
  const bool is_on_same_server =
      span.stem == stem &&
      span.moves == commit_point->CountMovesWithoutGeneration();
  return is_on_same_server && span.due >= due_min ? &span : nullptr;
}

absl::Status CommitSpans::Begin(Database* commit_point, RecoveryTime now) {
  const std::string stem = Stem(commit_point);
  std::string name;
  {
    const MutexLock lock(&mu_);
    name = SpanName(stem, ++count_);
  }
  if (const auto row = commit_point->Settle(BeginRow(name)); !row.ok())
    return row.status();
  const MutexLock lock(&mu_);
  spans_.emplace(name, Span{commit_point, stem, now + kIdleSpanLength,
                            commit_point->CountMovesWithoutGeneration()});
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
    absl::Status ended = End(name, span);
    if (absl::IsUnavailable(ended)) return ended;
    // kFailedPrecondition means that End could not write the abort row for one
    // of the span's transactions. The span then gets no end row, as after a
    // crash. Recovery handles such a span, so no error is reported.
    if (!absl::IsFailedPrecondition(ended)) status.Update(ended);
    const MutexLock lock(&mu_);
    spans_.erase(name);
  }
  return status;
}

// Returns the span's aborted transactions whose rollbacks are durable.
//
// ConfirmRollbacks confirms a rollback once the same database has prepared a
// later branch, because a prepare flushes the database's log to disk. That
// proof fails in this sequence of events:
//
//   1. The database crashes, which undoes the rollback.
//   2. The database restarts, and prepares another branch.
//   3. Recovery writes an abort row, and repeats the rollback.
//
// The repeated rollback may not be on disk. So this method leaves out each
// transaction that already has an abort row.
std::vector<TxnId> CommitSpans::DurableRollbacks(const Span& span) {
  std::vector<TxnId> confirmed;
  for (const Rollback& rollback : span.rollbacks) {
    if (rollback.unconfirmed.empty()) confirmed.push_back(rollback.id);
  }
  std::vector<TxnId> durable;
  ForEachBatch(confirmed, [&](const std::vector<TxnId>& batch) {
    const auto rows = span.commit_point->ReadDecisionBatch(batch);
    if (!rows.ok()) return;
    std::set<TxnId> without_row(batch.begin(), batch.end());
    for (const Database::DecisionRow& row : *rows) without_row.erase(row.id);
    durable.insert(durable.end(), without_row.begin(), without_row.end());
  });
  return durable;
}

absl::Status CommitSpans::WriteEnd(const std::string& name, const Span& span) {
  std::vector<TxnId> aborts = span.open;
  for (const Rollback& one : span.rollbacks) aborts.push_back(one.id);
  for (const auto& row : SettleAll(span.commit_point, aborts)) {
    if (!row.ok()) return row.status();
  }
  return span.commit_point->Settle(EndRow(name)).status();
}

// Ends a span, and shortens the retention of the rows that are no longer
// needed. An error in shortening a retention is ignored, because the rows are
// then only kept for longer.
absl::Status CommitSpans::End(const std::string& name, const Span& span) {
  std::vector<TxnId> needless = DurableRollbacks(span);
  if (span.is_used) {
    if (absl::Status ended = WriteEnd(name, span); !ended.ok()) return ended;
  }
  needless.push_back(BeginRow(name));
  for (const TxnNumber number : span.commits)
    needless.push_back({name, number});
  const absl::Status released =
      RetainAll(span.commit_point, needless, Database::RowRetention::kMinute);
  // Shorten the end row's retention only if the begin row's retention was
  // shortened. Otherwise the end row would expire first. Recovery would then
  // see only the begin row, and treat each commit whose row was deleted as an
  // abort.
  if (released.ok() && span.is_used) {
    RetainAll(span.commit_point, {EndRow(name)}, Database::RowRetention::kDay)
        .IgnoreError();
  }
  return absl::OkStatus();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
