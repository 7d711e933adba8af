// SPDX-License-Identifier: Apache-2.0
//
// ServeRegisters: runs on a lock node, and answers the requests that
// RemoteRegisters sends.

#ifndef TRIVET_SRC_PARTS_EMBED_LOCKS_SERVE_REGISTERS_H_
#define TRIVET_SRC_PARTS_EMBED_LOCKS_SERVE_REGISTERS_H_

#include <string_view>

#include "src/parts/embed/locks/remote_registers.h"
#include "src/parts/embed/locks/stored_counter.h"
#include "src/parts/embed/locks/stored_registers.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

// Returns false if `payload` is not a RegisterRequest.
bool ServeRegisters(StoredRegisters* registers, StoredCounter* counter,
                    std::string_view payload, SendPayload reply);

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_LOCKS_SERVE_REGISTERS_H_
