// SPDX-License-Identifier: Apache-2.0
//
// The id of a coordinator's log. It binds the log to the coordinator's name.
//
//   12 random digits | 6f776e65723a ("owner:") | CRC-32C of the name
//
// All 32 digits are hexadecimal. Logs from older releases have wholly random
// ids, which name no owner. Apart from the check of the owner, an id is opaque
// text.

#ifndef TRIVET_SRC_TXN_COORDINATOR_LOG_ID_H_
#define TRIVET_SRC_TXN_COORDINATOR_LOG_ID_H_

#include <string>
#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns a new id for a log of the coordinator `owner`.
std::string NewLogId(std::string_view owner);

// Returns whether `id` was made for a coordinator other than `owner`.
bool NamesAnotherOwner(std::string_view id, std::string_view owner);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_COORDINATOR_LOG_ID_H_
