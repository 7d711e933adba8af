// SPDX-License-Identifier: Apache-2.0
//
// Scans a node's whole store, including the data from before the node joined a
// cluster.
//
// Thread safety: only the journal's thread may call these functions.

#ifndef TRIVET_SRC_PARTS_CLUSTER_STORE_SURVEY_H_
#define TRIVET_SRC_PARTS_CLUSTER_STORE_SURVEY_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/embed/core.h"
#include "src/parts/embed/journal/edit.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

inline constexpr std::string_view kLowestKey("\0", 1);

// Visits the entries from `first` on, until `visit` returns false. Returns the
// key at which the scan has stopped, or "" at the end of the store.
std::string ScanFrom(
    const Core& core, Edit* edit, const std::string& first,
    absl::FunctionRef<bool(const std::string& key, const std::string& value)>
        visit);

// Works like ScanFrom, but needs no Core, so it can scan the store of a stopped
// node.
std::string ScanStore(
    size_t key_size_max, Edit* edit, const std::string& first,
    absl::FunctionRef<bool(const std::string& key, const std::string& value)>
        visit);

// Sets `report->datum` to a description of one piece of data in the store, if
// there is any. A row that is in no group under the rule `report->groups` does
// not count, because such a row never leaves its node. Also adds to
// `report->partners` the nodes that have coordinated transactions on this
// store.
void SurveyStore(Core& core, Edit* edit, const std::string& self,
                 Report* report);

// Returns the name of the node on which `role` runs. `role` is the name of a
// participant, or the full name of a coordinator.
std::string NodeOfRole(const std::string& role);

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_STORE_SURVEY_H_
