// SPDX-License-Identifier: Apache-2.0
//
// SqlMarkers: reads and writes the rows by which a participant of two-phase
// commit notices that its database has lost a commit, as after a restore. In an
// *audit*, the participant compares these rows with a coordinator's count of
// commits. The rows are in three tables, in PostgreSQL or SQLite.
//
// trivet_marker has the markers.
//
// trivet_tally has a row for each coordinator. That row has a transaction
// number, the *horizon*, and the count of the commits below the horizon. That
// count replaces the markers below the horizon, so only those markers may be
// deleted.
//
// trivet_term shows whether markers were written. A term writes markers only if
// Markers::ExpectFence precedes its Resource::Fence.
// trivet_term has the epoch of the last term that kept markers.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_DATABASES_RESOURCE_SQL_MARKERS_H_
#define TRIVET_SRC_PARTS_DATABASES_RESOURCE_SQL_MARKERS_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/txn/audit/tally.h"
#include "src/txn/repair/resource_data.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Reads an integer of trivet's own tables or queries. REQUIRES: the column
// cannot be NULL, or the caller has checked is_null.
inline int64_t OwnNumber(const SqlValue& value) {
  return value.number().value_or(0);
}

// The parts of the SQL that differ between PostgreSQL and SQLite.
struct SqlDialect {
  std::string prefix;  // Precedes each table's name.
  std::string (*literal)(std::string_view text);
  // The SQL for the current time, in the type of trivet_marker.committed.
  const char* now;
  // The SQL function that converts Unix seconds to the type of
  // trivet_marker.committed.
  const char* from_unix;
  const char* age;  // The SQL for a marker's age in whole seconds.
  // Returns the transactions that the participant has prepared.
  std::function<std::vector<TxnId>(SqlSession&)> list_branches;
};

class TRIVET_EXPORT SqlMarkers final : public MarkerTables,
                                       public ParticipantMarkers {
 public:
  // Does not own `sql` and `dialect`. `sql->status()` reports SQL errors.
  SqlMarkers(SqlSession* sql, const SqlDialect* dialect,
             const std::string& participant)
      : sql_(*sql),
        dialect_(*dialect),
        participant_(dialect->literal(participant)) {}

  // Records that the participant writes markers in the term with `epoch`.
  // `previous` is the epoch of the participant's previous term.
  //
  // If the previous term wrote no markers, its commits would look lost, so
  // audits must skip them. For each id in `waivers`, audits then skip the
  // transactions that have the same coordinator and a lower number.
  //
  // Returns kDataLoss if an earlier audit has found a lost commit that is still
  // missing. Returns kUnavailable if another session inserts a tally that this
  // call was about to create. Roll the transaction back after either error.
  absl::Status BeginTerm(Epoch previous, Epoch epoch,
                         const std::vector<TxnId>& waivers);

  // ExpiryClock is the clock by which markers expire. It uses these methods to
  // store its time in trivet_term, so that the next process can continue from
  // that time.
  std::optional<absl::Time> ReadClock();
  void WriteClock(absl::Time time);

  // Deletes one batch of expired markers. A marker has expired if it is older
  // than `cutoff`, and its transaction number is below its coordinator's
  // horizon in trivet_tally. Returns whether more expired markers may remain.
  bool DeleteExpired(absl::Time cutoff);

  bool has_written_tally() const { return has_written_tally_; }

  std::vector<std::string> Coordinators() override;
  bool CoverTerm(Epoch epoch) override;
  std::optional<Marker> FindMarker(const TxnId& id) override;
  MarkerTables* Of(const std::string& coordinator) override {
    coordinator_ = coordinator;
    return this;
  }

 private:
  absl::Status status() const override {
    return conflict_.ok() ? sql_.status() : conflict_;
  }
  std::optional<Tally> ReadTally() override;
  void WriteTally(const Tally& tally) override;
  std::vector<TxnNumber> ListBranches() override;
  int64_t CountMarkers(TxnNumber first, TxnNumber end,
                       const std::vector<TxnNumber>& except) override;
  bool HasMarker(TxnNumber number) override;
  std::optional<TxnNumber> LastMarker() override;
  void AddMarker(TxnNumber number) override;
  void AddMarkerOfLoss(TxnNumber number) override;
  void InsertMarker(TxnNumber number, const std::string& time);

  // Runs `text` after replacing its placeholders. {schema} becomes the
  // dialect's prefix, and {participant} and {coordinator} become SQL literals.
  // {own} becomes a condition that selects the rows with that participant and
  // that coordinator.
  std::vector<SqlSession::Row> Run(const std::string& text,
                                   const SqlSession::Row& values = {});

  SqlSession& sql_;
  const SqlDialect& dialect_;
  const std::string participant_;  // The participant's name, as an SQL literal.
  std::string coordinator_;
  bool has_written_tally_ = false;
  // The coordinators for which ReadTally has found no row.
  std::set<std::string> without_tally_;
  // Set if WriteTally finds that another session has inserted such a row.
  absl::Status conflict_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_RESOURCE_SQL_MARKERS_H_
