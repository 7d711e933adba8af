// SPDX-License-Identifier: Apache-2.0
//
// A Resource whose data is the rows of a KeyValueStore. Prepare stores all of a
// transaction's pending writes in one entry, and Apply copies them to the rows
// if the transaction commits.

#ifndef TRIVET_SRC_PARTS_EMBED_ROWS_ROW_RESOURCE_H_
#define TRIVET_SRC_PARTS_EMBED_ROWS_ROW_RESOURCE_H_

#include <memory>
#include <string>

#include "src/parts/embed/core.h"
#include "trivet/config.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

// Set `is_hosted` for the resource of a Host or Cluster. The flag has two main
// effects. First, the resource expects each RunOptions::trace to start with a
// Lamport time (see stamps.h). Second, a yes vote and Apply return without
// waiting for a sync. That is safe because the participant's log is in the same
// store, so the log's next sync also stores the resource's writes; see rule E3
// in DESIGN.md.
std::unique_ptr<Resource> MakeResource(std::shared_ptr<Core> core,
                                       std::string name, RowWork work,
                                       bool is_hosted);

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_ROWS_ROW_RESOURCE_H_
