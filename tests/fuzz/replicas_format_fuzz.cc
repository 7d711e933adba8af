// SPDX-License-Identifier: Apache-2.0
//
// The messages and stored entries of ReplicatedRows. Each decoder gets the
// input, must stay within the limit for allocations, and must be able to read
// back whatever it has accepted.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "src/internal/bytes.h"
#include "src/internal/crc32c.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/replicas/entries.h"
#include "src/parts/replicas/messages.h"
#include "tests/fuzz/allocations.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/input.h"

namespace trivet::embed::replicas {
namespace {

template <typename Decode, typename Encode>
void Check(const std::string& bytes, Decode decode, Encode encode) {
  const Allocations allocations;
  const auto value = decode(bytes);
  // One byte can add an empty string to a vector, which grows by doubling.
  FUZZ_CHECK(allocations.Bytes() <= 3 * AllocationLimit(bytes.size()));
  if (!value.has_value()) return;
  const std::string encoded = encode(*value);
  const auto again = decode(encoded);
  FUZZ_CHECK(again.has_value() && encode(*again) == encoded);
}

template <typename... Message>
void CheckMessages(const std::string& bytes) {
  (Check(bytes, Unpack<Message>, Pack<Message>), ...);
}

template <typename Value>
void CheckSealed(const std::string& bytes) {
  Check(
      bytes, [](const std::string& sealed) { return Unseal<Value>(sealed); },
      [](const Value& value) { return Seal(value); });
}

void Run(std::string bytes) {
  CheckMessages<Request, Reply, Sync, Synced, Hint, Hello>(bytes);
  Check(bytes, UnpackPing, PackPing);
  CheckSealed<Bundle>(bytes);
  // A fuzzer would hardly ever guess the checksum.
  internal::ByteWriter(&bytes).U32(internal::Crc32c(bytes));
  CheckSealed<Bundle>(bytes);
  CheckSealed<Batch>(bytes);
  CheckSealed<Head>(bytes);
  CheckSealed<Receipt>(bytes);
  CheckSealed<LocalRegister>(bytes);
  CheckSealed<std::vector<std::string>>(bytes);
}

}  // namespace
}  // namespace trivet::embed::replicas

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  trivet::embed::replicas::Run(trivet::Input(data, size).Rest());
  return 0;
}
