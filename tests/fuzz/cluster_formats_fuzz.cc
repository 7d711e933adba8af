// SPDX-License-Identifier: Apache-2.0
//
// Decodes the input as each message and stored entry of a Cluster. The corpus
// has values of the golden files, without their checksums.

#include <cstddef>
#include <cstdint>
#include <string>

#include "src/parts/cluster/forward/messages.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/cluster/store/entries.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/unseal_check.h"

namespace trivet::embed::cluster {
namespace {

void CheckFormats(const std::string& body) {
  CheckUnsealAsEach<ByGroup, Copies, GroupOrder, Piece, PieceReply, Report,
                    TableOrder>(body);
  CheckUnsealAsEach<NodeTable, Progress, Receipt, Refusal>(body);
  CheckUnsealAsEach<Bundle, ForwardedTry, Ticket, TryAnswer>(body);
}

}  // namespace
}  // namespace trivet::embed::cluster

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  trivet::embed::cluster::CheckFormats(std::string(data, data + size));
  return 0;
}
