// SPDX-License-Identifier: Apache-2.0
//
// The lookup of a single key. A ring chooses its fast paths when it is built,
// so one test of the key's size also covers the placement, secret and
// processor.

#ifndef TRIVET_SRC_RING_LOOKUP_H_
#define TRIVET_SRC_RING_LOOKUP_H_

#include "src/ring/instruction_set.h"
#include "src/ring/ring_rep.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// REQUIRES: `rep` is filled, and the processor has `set`.
TRIVET_EXPORT RingAccess::Rep::Lookups LookupsFor(InstructionSet set,
                                                  const RingAccess::Rep& rep);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_RING_LOOKUP_H_
