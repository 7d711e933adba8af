// SPDX-License-Identifier: Apache-2.0
//
// Runs the user's handler on the rows of a request's *groups* (the units of
// placement, like partition keys).
//
// Thread safety: only the journal's thread may call these functions.

#ifndef TRIVET_SRC_PARTS_CLUSTER_STORE_GROUP_WORK_H_
#define TRIVET_SRC_PARTS_CLUSTER_STORE_GROUP_WORK_H_

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/store/refusals.h"
#include "src/parts/cluster/table_view.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/rows/row_session.h"
#include "trivet/config.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/rows.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

// Runs `work`. If `work` uses a row outside `group`, records an error in
// `session` (N1).
absl::StatusOr<std::string> RunConfined(
    RowSession& session, const GroupRule& rule, const std::string& group,
    absl::FunctionRef<absl::StatusOr<std::string>(Rows&)> work);

// Runs the parts of `order`, and returns their results. If the request has
// already committed, returns its stored results instead (N2).
// REQUIRES: the node `self` serves all groups of `order`.
absl::StatusOr<ByGroup> RunParts(RowSession& session, const TableView& view,
                                 const std::string& self,
                                 const GroupOrder& order, const RowWork& work,
                                 Refusals* refusals);

bool HasWrite(const TouchedRows& rows);

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_STORE_GROUP_WORK_H_
