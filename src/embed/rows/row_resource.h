// SPDX-License-Identifier: Apache-2.0
//
// A Resource on the rows of a KeyValueStore. A prepared branch is one entry
// with its writes, which Apply copies to the rows.

#ifndef TRIVET_SRC_EMBED_ROWS_ROW_RESOURCE_H_
#define TRIVET_SRC_EMBED_ROWS_ROW_RESOURCE_H_

#include <memory>
#include <string>

#include "src/embed/core.h"
#include "trivet/config.h"
#include "trivet/embed/rows.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

// `is_hosted` means that each trace starts with a stamp, and that the
// participant's log is in the same store. Yes votes and Apply then need no sync
// of their own; see E3 in DESIGN.md.
std::unique_ptr<Resource> MakeResource(std::shared_ptr<Core> core,
                                       std::string name, RowWork work,
                                       bool is_hosted);

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_EMBED_ROWS_ROW_RESOURCE_H_
