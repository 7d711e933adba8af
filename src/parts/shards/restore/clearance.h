// SPDX-License-Identifier: Apache-2.0
//
// Clearance: the result of checking whether the shard table or a node's disk
// has gone back in time, for example because it was restored from a backup.

#ifndef TRIVET_SRC_PARTS_SHARDS_RESTORE_CLEARANCE_H_
#define TRIVET_SRC_PARTS_SHARDS_RESTORE_CLEARANCE_H_

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

enum class Clearance {
  kServe,  // There is no sign that the table or disk has gone back in time.
  kWait,   // The checks are not finished. The node keeps its previous state.
  kHalt    // The table or disk may be outdated. The node must not use it.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_RESTORE_CLEARANCE_H_
