// SPDX-License-Identifier: Apache-2.0
//
// Clearance: the answer of the restore checks about a table or a disk.

#ifndef TRIVET_SRC_SHARDS_RESTORE_CLEARANCE_H_
#define TRIVET_SRC_SHARDS_RESTORE_CLEARANCE_H_

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

enum class Clearance {
  kServe,  // Nothing shows that it has gone back in time.
  kWait,   // Facts are missing. The node goes on with what it had before.
  kHalt    // It may be outdated. The node must not serve from it.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_RESTORE_CLEARANCE_H_
