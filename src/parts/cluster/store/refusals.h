// SPDX-License-Identifier: Apache-2.0
//
// Refusals: stores each *refusal* (rejection of a request by the user's
// handler), so that no later attempt of the same request can commit (N11).
//
// A refusal is stored as a special Receipt (the record of a request's results),
// under a key that no commit uses. So refusals move between nodes and expire
// like other receipts.
//
// Thread safety: only the journal's thread may use it.

#ifndef TRIVET_SRC_PARTS_CLUSTER_STORE_REFUSALS_H_
#define TRIVET_SRC_PARTS_CLUSTER_STORE_REFUSALS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/store/entries.h"
#include "src/parts/cluster/table_view.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/rows/row_session.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

class Refusals {
 public:
  // `is_enabled` is false during the replay after a repair. The object then
  // finds no refusals.
  explicit Refusals(bool is_enabled) : is_enabled_(is_enabled) {}

  // If the node `self` has a stored refusal of this request, returns the error
  // with which it must vote. Otherwise returns OK.
  absl::Status Find(const RowSession& session, const TableView& view,
                    const std::string& self, const ByGroup& work) const;

  // A refusal cannot be stored as soon as the handler returns, because it may
  // not be final. If the handler has read a locked row, its result is discarded
  // and the handler runs again. So BeginBranch and BeginGroup only remember the
  // last group for which the handler ran, and EntryFor builds the refusal
  // later.
  void BeginBranch() { running_key_.clear(); }
  void BeginGroup(const RowSession& session, const TableView& view,
                  const ByGroup::value_type& share);

  // Returns the entry that records `why` as a refusal. The entry belongs to the
  // last group for which the handler ran. If the handler has not run, the
  // result is empty.
  TouchedRows EntryFor(const absl::Status& why) const;

  static bool IsRefusal(const Receipt& entry) {
    return entry.work.empty() && !entry.results.empty();
  }

 private:
  const bool is_enabled_;
  std::string running_key_;
  std::vector<std::string> running_parts_;
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_STORE_REFUSALS_H_
