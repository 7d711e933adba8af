// SPDX-License-Identifier: Apache-2.0

#include "src/parts/databases/resource/sql_markers.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "src/internal/quoted.h"
#include "src/parts/databases/resource/sql_votes.h"
#include "src/txn/audit/tally.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

TxnNumber NumberOf(const SqlValue& epoch, const SqlValue& sequence) {
  return {static_cast<uint64_t>(OwnNumber(epoch)),
          static_cast<uint64_t>(OwnNumber(sequence))};
}

std::string RowsOf(const std::vector<TxnNumber>& numbers) {
  return "(VALUES " +
         absl::StrJoin(numbers, ", ",
                       [](std::string* text, TxnNumber number) {
                         absl::StrAppend(text, "(", number.epoch, ", ",
                                         number.sequence, ")");
                       }) +
         ")";
}

}  // namespace

std::vector<SqlSession::Row> SqlMarkers::Run(const std::string& text,
                                             const SqlSession::Row& values) {
  if (!conflict_.ok()) return {};
  const std::string coordinator = dialect_.literal(coordinator_);
  return sql_.Run(
      absl::StrReplaceAll(
          text, {{"{schema}", dialect_.prefix},
                 {"{participant}", participant_},
                 {"{coordinator}", coordinator},
                 {"{own}", absl::StrCat("participant = ", participant_,
                                        " AND coordinator = ", coordinator)}}),
      values);
}

bool SqlMarkers::CoverTerm(Epoch epoch) {
  const auto marked =
      Run("SELECT epoch FROM {schema}trivet_term WHERE participant = "
          "{participant}");
  return epoch == 0 || (!marked.empty() &&
                        static_cast<Epoch>(OwnNumber(marked[0][0])) == epoch);
}

absl::Status SqlMarkers::BeginTerm(Epoch previous, Epoch epoch,
                                   const std::vector<TxnId>& waivers) {
  if (absl::Status loss = FollowTerm(previous, waivers); !loss.ok())
    return loss;
  Run("INSERT INTO {schema}trivet_term VALUES ({participant}, $1, NULL) "
      "ON CONFLICT (participant) DO UPDATE SET epoch = excluded.epoch",
      {epoch});
  return conflict_;
}

std::optional<absl::Time> SqlMarkers::ReadClock() {
  const auto rows =
      Run("SELECT clock FROM {schema}trivet_term WHERE participant = "
          "{participant}");
  if (rows.empty() || rows[0][0].is_null()) return std::nullopt;
  return absl::FromUnixSeconds(OwnNumber(rows[0][0]));
}

void SqlMarkers::WriteClock(absl::Time time) {
  Run("UPDATE {schema}trivet_term SET clock = $1 WHERE participant = "
      "{participant}",
      {absl::ToUnixSeconds(time)});
}

// The table needs no index on the markers' time. Transaction numbers rise with
// time, so the primary key already has the oldest markers first.
bool SqlMarkers::DeleteExpired(absl::Time cutoff) {
  bool has_more = false;
  for (const std::string& coordinator : Coordinators()) {
    const TxnNumber horizon =
        Of(coordinator)->ReadTally().value_or(Tally()).horizon;
    const auto oldest = Run(
        absl::StrCat(
            "SELECT epoch, sequence FROM (SELECT * FROM {schema}trivet_marker "
            "WHERE {own} AND (epoch, sequence) < ($1, $2) ORDER BY epoch, "
            "sequence LIMIT ",
            kKeysPerSweep, ") AS oldest WHERE committed < ", dialect_.from_unix,
            "($3) ORDER BY epoch, sequence"),
        {horizon.epoch, horizon.sequence, absl::ToUnixSeconds(cutoff)});
    if (oldest.empty()) continue;
    Run("DELETE FROM {schema}trivet_marker WHERE {own} AND (epoch, sequence) "
        "<= ($1, $2)",
        oldest.back());
    has_more = has_more || oldest.size() == kKeysPerSweep;
  }
  return has_more;
}

std::vector<std::string> SqlMarkers::Coordinators() {
  std::vector<std::string> names;
  for (const SqlSession::Row& row :
       Run("SELECT coordinator FROM {schema}trivet_tally WHERE participant = "
           "{participant} ORDER BY coordinator"))
    names.push_back(row[0].text);
  return names;
}

std::optional<Tally> SqlMarkers::ReadTally() {
  const auto rows =
      Run("SELECT horizon_epoch, horizon_sequence, commits, origin_epoch, "
          "origin_sequence, finding "
          "FROM {schema}trivet_tally WHERE {own}");
  if (rows.empty()) {
    without_tally_.insert(coordinator_);
    return std::nullopt;
  }
  const SqlSession::Row& row = rows[0];
  return Tally{
      NumberOf(row[0], row[1]),
      row[2].is_null() ? std::nullopt : std::optional(OwnNumber(row[2])),
      NumberOf(row[3], row[4]), row[5].text};
}

// If ReadTally found no row, this never overwrites one. A missing row cannot be
// locked, so a restore may have inserted the tally since, and that row must
// stay.
void SqlMarkers::WriteTally(const Tally& tally) {
  has_written_tally_ = true;
  const bool was_missing = without_tally_.erase(coordinator_) > 0;
  const char* const on_conflict =
      was_missing ? "NOTHING"
                  : "UPDATE SET horizon_epoch = $1, horizon_sequence = $2, "
                    "commits = $3, origin_epoch = $4, origin_sequence = $5, "
                    "finding = $6";
  const auto written = Run(
      absl::StrCat("INSERT INTO {schema}trivet_tally VALUES ({participant}, "
                   "{coordinator}, $1, $2, $3, $4, $5, $6) "
                   "ON CONFLICT (participant, coordinator) DO ",
                   on_conflict, " RETURNING 1"),
      {tally.horizon.epoch, tally.horizon.sequence, tally.count,
       tally.origin.epoch, tally.origin.sequence,
       SqlValue::Blob(tally.finding)});
  if (!written.empty() || !status().ok()) return;
  conflict_ = absl::UnavailableError(
      absl::StrCat("another session has just inserted the row of coordinator ",
                   Quoted(coordinator_, coordinator_.size()),
                   " into trivet_tally; try again"));
}

std::vector<TxnNumber> SqlMarkers::ListBranches() {
  std::vector<TxnNumber> numbers;
  for (const TxnId& id : dialect_.list_branches(sql_)) {
    if (id.coordinator == coordinator_) numbers.push_back(id.number);
  }
  return numbers;
}

int64_t SqlMarkers::CountMarkers(TxnNumber first, TxnNumber end,
                                 const std::vector<TxnNumber>& except) {
  const std::string count =
      "(SELECT count(*) FROM {schema}trivet_marker WHERE {own} "
      "AND (epoch, sequence) >= ($1, $2) AND (epoch, sequence) < ($3, $4)";
  std::string sql = "SELECT " + count + ")";
  // With NOT IN, SQLite would compare each marker with the whole list.
  if (!except.empty())
    sql += " - " + count + " AND (epoch, sequence) IN " + RowsOf(except) + ")";
  const auto rows =
      Run(sql, {first.epoch, first.sequence, end.epoch, end.sequence});
  return rows.empty() ? 0 : OwnNumber(rows[0][0]);
}

bool SqlMarkers::HasMarker(TxnNumber number) {
  return !Run("SELECT 1 FROM {schema}trivet_marker WHERE {own} AND epoch = $1 "
              "AND sequence = $2",
              {number.epoch, number.sequence})
              .empty();
}

std::optional<SqlMarkers::Marker> SqlMarkers::FindMarker(const TxnId& id) {
  Of(id.coordinator);
  const auto rows = Run(absl::StrCat("SELECT ", dialect_.age,
                                     " FROM {schema}trivet_marker WHERE {own} "
                                     "AND epoch = $1 AND sequence = $2"),
                        {id.number.epoch, id.number.sequence});
  if (rows.empty()) return std::nullopt;
  const absl::Duration age = absl::Seconds(OwnNumber(rows[0][0]));
  return Marker{age, /*is_of_loss=*/age < -absl::Hours(24 * 365 * 1000)};
}

std::optional<TxnNumber> SqlMarkers::LastMarker() {
  const auto rows =
      Run("SELECT epoch, sequence FROM {schema}trivet_marker WHERE {own} "
          "ORDER BY epoch DESC, sequence DESC LIMIT 1");
  if (rows.empty()) return std::nullopt;
  return NumberOf(rows[0][0], rows[0][1]);
}

void SqlMarkers::AddMarker(TxnNumber number) {
  InsertMarker(number, dialect_.now);
}

// Adds a marker in place of a lost commit, after an operator has accepted the
// loss. The marker is dated in the year 9999, by which FindMarker tells it from
// the markers of real commits. With that date, it never expires by itself.
// DeleteExpired deletes it when a marker with a higher transaction number
// expires.
void SqlMarkers::AddMarkerOfLoss(TxnNumber number) {
  InsertMarker(number, absl::StrCat(dialect_.from_unix, "(253370764800)"));
}

void SqlMarkers::InsertMarker(TxnNumber number, const std::string& time) {
  Run(absl::StrCat("INSERT INTO {schema}trivet_marker VALUES ({participant}, "
                   "{coordinator}, $1, $2, ",
                   time, ") ON CONFLICT DO NOTHING"),
      {number.epoch, number.sequence});
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
