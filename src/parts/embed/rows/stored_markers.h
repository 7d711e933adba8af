// SPDX-License-Identifier: Apache-2.0
//
// StoredMarkers: reads and writes one resource's records of commits, through
// one Edit. A *marker* records that a transaction has committed. A *tally*
// counts one coordinator's commits below a transaction number, the *horizon*,
// so that their markers can be deleted. The rules that use these records to
// detect lost data are in src/txn/audit/tally.h.
//
// Thread safety: only the journal's thread may use it.

#ifndef TRIVET_SRC_PARTS_EMBED_ROWS_STORED_MARKERS_H_
#define TRIVET_SRC_PARTS_EMBED_ROWS_STORED_MARKERS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/rows/branches.h"
#include "src/txn/audit/tally.h"
#include "src/txn/repair/resource_data.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class TRIVET_EXPORT StoredMarkers final : public internal::ParticipantMarkers,
                                          private internal::MarkerTables {
 public:
  StoredMarkers(Edit* edit, const Branches* branches, NameId resource)
      : edit_(edit), branches_(branches), resource_(resource) {}

  std::vector<std::string> Coordinators() override;
  bool CoverTerm(Epoch epoch) override;
  internal::MarkerTables* Of(const std::string& coordinator) override;
  std::optional<Marker> FindMarker(const TxnId& id) override;

  // Deletes up to `limit` expired entries, and returns whether there may be
  // more. An entry holds up to 64 markers. It has expired if all its markers
  // are below the horizon and older than `cutoff`.
  bool DeleteExpired(uint64_t cutoff, int limit);

 private:
  absl::Status status() const override { return edit_->status(); }
  std::optional<internal::Tally> ReadTally() override;
  void WriteTally(const internal::Tally& tally) override;
  std::vector<TxnNumber> ListBranches() override;
  int64_t CountMarkers(TxnNumber first, TxnNumber end,
                       const std::vector<TxnNumber>& except) override;
  bool HasMarker(TxnNumber number) override;
  std::optional<TxnNumber> LastMarker() override;
  void AddMarker(TxnNumber number) override { Mark(number, false); }
  void AddMarkerOfLoss(TxnNumber number) override { Mark(number, true); }

  void Mark(TxnNumber number, bool is_lost);
  std::string KeyFor(TxnNumber number) const;
  MarkersEntry EntryFor(TxnNumber number);
  TxnNumber Horizon();

  Edit* const edit_;
  const Branches* const branches_;
  const NameId resource_;
  std::string coordinator_;
  NameId coordinator_id_ = 0;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_ROWS_STORED_MARKERS_H_
