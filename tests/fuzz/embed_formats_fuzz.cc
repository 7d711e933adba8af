// SPDX-License-Identifier: Apache-2.0
//
// Decodes the input as each message and stored entry of a Host. The corpus
// has values of the golden files, without their checksums.

#include <cstddef>
#include <cstdint>
#include <string>

#include "src/adapters/quorum/token_counter.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/network/frame.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/unseal_check.h"

namespace trivet::embed {
namespace {

void CheckFormats(const std::string& body) {
  CheckUnsealAsEach<Frame, RegisterRequest, RegisterReply,
                    internal::CounterRequest, internal::CounterReply>(body);
  CheckUnsealAsEach<BranchEntry, BytesEntry, ClockEntry, FloorEntry,
                    LogHeadEntry, MarkersEntry, RegisterEntry, RequestEntry,
                    TallyEntry, TermEntry, internal::CounterState>(body);
}

}  // namespace
}  // namespace trivet::embed

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  trivet::embed::CheckFormats(std::string(data, data + size));
  return 0;
}
