// SPDX-License-Identifier: Apache-2.0
//
// MakeRepairAccess: gives the repair functions of trivet/txn/repair.h access to
// a resource that is kept in a KeyValueStore.

#ifndef TRIVET_SRC_PARTS_EMBED_ROWS_REPAIR_ACCESS_H_
#define TRIVET_SRC_PARTS_EMBED_ROWS_REPAIR_ACCESS_H_

#include <memory>
#include <string>

#include "src/parts/embed/core.h"
#include "src/txn/audit/markers.h"
#include "trivet/config.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

internal::RepairAccess MakeRepairAccess(std::shared_ptr<Core> core,
                                        std::string resource,
                                        std::string participant);

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_ROWS_REPAIR_ACCESS_H_
