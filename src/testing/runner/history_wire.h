// SPDX-License-Identifier: Apache-2.0
//
// The messages from a sweep's child to its parent. The child sends each
// finished history. In case it crashes, it also notes the current seed and each
// fault in shared memory.
//
//   noted: begun SEED, fault, fault ...   sent: ended SEED HISTORY

#ifndef TRIVET_SRC_TESTING_RUNNER_HISTORY_WIRE_H_
#define TRIVET_SRC_TESTING_RUNNER_HISTORY_WIRE_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "trivet/config.h"
#include "trivet/testing/history.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

std::string BegunMessage(uint64_t seed);
std::string FaultMessage(const testing::SimFault& fault);
std::string EndedMessage(uint64_t seed, const testing::History& history);

// A child's latest history.
struct ReceivedHistory {
  uint64_t seed = 0;
  testing::History history;  // Only the faults, until `ended`.
  bool ended = false;
};

// Applies one of the messages above to `latest`. Returns false if it is
// malformed.
bool ApplyHistoryMessage(std::string_view message, ReceivedHistory* latest);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_RUNNER_HISTORY_WIRE_H_
