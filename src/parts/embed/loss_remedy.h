// SPDX-License-Identifier: Apache-2.0
//
// The advice that a Host or Cluster appends to its errors about lost data. By
// default, the coordinator and the participant recommend the command-line tool.
// That advice must be replaced, because the tool cannot open a KeyValueStore.

#ifndef TRIVET_SRC_PARTS_EMBED_LOSS_REMEDY_H_
#define TRIVET_SRC_PARTS_EMBED_LOSS_REMEDY_H_

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

inline constexpr char kLossRemedy[] =
    ". If a new Host has taken the name of an earlier one, choose a new name. "
    "Otherwise repair the store with embed::StoppedHost (runbook: "
    "own-server-repair-by-hand)";

inline constexpr char kClusterLossRemedy[] =
    ". Stop all nodes, and repair their stores with embed::RepairCluster "
    "(runbook: own-server-disk-lost)";

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_LOSS_REMEDY_H_
