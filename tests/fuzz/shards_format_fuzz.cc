// SPDX-License-Identifier: Apache-2.0
//
// The shard table, and the other registers of trivet::shards. Each decoder gets
// the input, and must be able to read back whatever it has accepted.

#include <cstddef>
#include <cstdint>
#include <string>

#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/frame.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/table_format.h"
#include "tests/fuzz/allocations.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/input.h"
#include "trivet/host/versioned_store.h"

namespace trivet::internal {
namespace {

// These decoders allocate for a stated number of nodes or shards before they
// read them, but only up to the largest number that a cluster may have.
constexpr uint64_t kLargestTableBytes = uint64_t{16} << 20;

template <typename Decode, typename Encode>
void Check(const std::string& bytes, Decode decode, Encode encode) {
  const Allocations allocations;
  const auto value = decode(VersionedValue{bytes, 1});
  FUZZ_CHECK(allocations.Bytes() <=
             kLargestTableBytes + AllocationLimit(bytes.size()));
  if (!value.ok()) return;
  const std::string encoded = encode(*value);
  const auto again = decode(VersionedValue{encoded, 1});
  FUZZ_CHECK(again.ok() && encode(*again) == encoded);
}

void Run(const std::string& bytes) {
  Check(bytes, DecodeShardTable, EncodeShardTable);
  Check(bytes, DecodeHead, EncodeHead);
  Check(bytes, DecodeFloor, EncodeFloor);
  Check(bytes, DecodeRecord, EncodeRecord);
  Check(bytes, DecodeDate, EncodeDate);
  Check(bytes, DecodeAnswer, EncodeAnswer);
  Check(bytes, DecodeDiskCounter, EncodeDiskCounter);
  Check(bytes, DecodeStatus, EncodeStatus);
  Check(bytes, DecodeZones, EncodeZones);
}

}  // namespace
}  // namespace trivet::internal

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string bytes = trivet::Input(data, size).Rest();
  trivet::internal::Run(bytes);
  // A fuzzer would hardly ever guess the checksum.
  trivet::internal::Run(trivet::internal::WithChecksum(bytes));
  return 0;
}
