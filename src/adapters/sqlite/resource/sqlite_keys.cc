// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/sqlite/resource/sqlite_keys.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/parts/databases/resource/sql_markers.h"
#include "src/parts/databases/resource/sql_refusals.h"
#include "src/parts/databases/resource/sql_votes.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr char kReadKey[] = R"sql(
SELECT c.work, c.result, r.work, r.code, r.reason FROM (SELECT 1)
LEFT JOIN trivet_request c ON c.key = $1
LEFT JOIN trivet_refusal r ON r.key = $1)sql";

enum KeyColumn : size_t {
  kCommittedWork,
  kResult,
  kRefusedWork,
  kCode,
  kReason
};

constexpr char kAddCommit[] = R"sql(
INSERT INTO trivet_request
VALUES ($1, $2, $3, max(0 + strftime('%s', 'now'), $4)))sql";

constexpr char kAddRefusal[] = R"sql(
INSERT INTO trivet_refusal
VALUES ($1, $2, $3, $4, max(0 + strftime('%s', 'now'), $5)))sql";

constexpr char kDeleteCommits[] = R"sql(
DELETE FROM trivet_request
WHERE key IN (SELECT key FROM trivet_request WHERE committed < $1 LIMIT $2))sql";

constexpr char kDeleteRefusals[] = R"sql(
DELETE FROM trivet_refusal
WHERE key IN (SELECT key FROM trivet_refusal WHERE refused < $1 LIMIT $2))sql";

}  // namespace

std::optional<Vote> SqliteKeys::VoteOnRepeat(const SqlValue& key,
                                             const SqlValue& work) {
  const auto rows = sql_.Run(kReadKey, {key});
  if (rows.empty()) return std::nullopt;
  const SqlSession::Row& row = rows[0];
  if (!row[kCommittedWork].is_null()) {
    return VoteRepeated(row[kCommittedWork].text == work.text,
                        row[kResult].text);
  }
  if (row[kRefusedWork].is_null()) return std::nullopt;
  return VoteRefusedBefore(
      row[kRefusedWork].text == work.text,
      {static_cast<int>(OwnNumber(row[kCode])), row[kReason].text});
}

absl::StatusOr<std::optional<std::string>> SqliteKeys::FindResult(
    const SqlValue& key) {
  if (IsPrepared(key)) return KeyInProgress();
  const auto rows =
      sql_.Run("SELECT result FROM trivet_request WHERE key = $1", {key});
  if (rows.empty()) return std::nullopt;
  return rows[0][0].text;
}

void SqliteKeys::AddCommit(const SqlValue& key, const SqlValue& work,
                           const SqlValue& result) {
  sql_.Run(kAddCommit, {key, work, result, EarliestSeconds()});
}

Vote SqliteKeys::AddRefusal(const SqlValue& key, const SqlValue& work,
                            const Vote& refusal) {
  if (IsPrepared(key)) return Vote::KeyInProgress();
  if (std::optional<Vote> repeat = VoteOnRepeat(key, work))
    return *std::move(repeat);
  const RefusalColumns columns = RefusalColumns::Of(refusal);
  sql_.Run(kAddRefusal, {key, work, columns.code,
                         SqlValue::Blob(columns.reason), EarliestSeconds()});
  return Vote::StoredRefusal(refusal.reason, refusal.refusal_code);
}

bool SqliteKeys::DeleteExpired(absl::Time cutoff) {
  const bool has_commits = DeleteBatch(kDeleteCommits, cutoff);
  const bool has_refusals = DeleteBatch(kDeleteRefusals, cutoff);
  return has_commits || has_refusals;
}

bool SqliteKeys::IsPrepared(const SqlValue& key) {
  return !sql_.Run("SELECT 1 FROM trivet_branch WHERE key = $1", {key}).empty();
}

// A key's time is at least the time that ExpiryClock has stored. Otherwise a
// key that is written while the clock is behind would expire early.
int64_t SqliteKeys::EarliestSeconds() {
  if (markers_ == nullptr) return 0;
  return absl::ToUnixSeconds(markers_->ReadClock().value_or(absl::UnixEpoch()));
}

bool SqliteKeys::DeleteBatch(const char* statement, absl::Time cutoff) {
  sql_.Run(statement, {absl::ToUnixSeconds(cutoff), kKeysPerSweep});
  const auto deleted = sql_.Run("SELECT changes()");
  return !deleted.empty() && OwnNumber(deleted[0][0]) == kKeysPerSweep;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
