// SPDX-License-Identifier: Apache-2.0
//
// A file of histories to be run again: any bytes. An error names the line; what
// was understood and is written out again is understood as the same.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "src/testing/runner/replay_file.h"
#include "tests/fuzz/allocations.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/input.h"

namespace trivet {
namespace {

using internal::Replay;

bool IsSame(const Replay& a, const Replay& b) {
  return a.scenario == b.scenario && a.seed == b.seed && a.bug == b.bug &&
         a.faults.off == b.faults.off && a.faults.muted == b.faults.muted &&
         a.faults.kept == b.faults.kept;
}

void CheckError(const absl::Status& error, const std::string& file) {
  FUZZ_CHECK(absl::IsInvalidArgument(error));
  const std::string text(error.message());
  FUZZ_CHECK(text.find("line ") == 0);
  const auto line = std::strtoll(text.c_str() + 5, nullptr, 10);
  FUZZ_CHECK(line >= 1);
  FUZZ_CHECK(line <= 1 + std::count(file.begin(), file.end(), '\n'));
  FUZZ_CHECK(text.size() < 2000);
  for (const char byte : text) {
    FUZZ_CHECK(!absl::ascii_iscntrl(static_cast<unsigned char>(byte)));
  }
}

void Run(const std::string& file) {
  const Allocations allocations;
  const absl::StatusOr<std::vector<Replay>> replays =
      internal::ParseReplays(file);
  FUZZ_CHECK(allocations.Bytes() <= AllocationLimit(file.size()));
  if (!replays.ok()) return CheckError(replays.status(), file);

  const absl::StatusOr<std::vector<Replay>> again =
      internal::ParseReplays(internal::ToString(*replays));
  FUZZ_CHECK(again.ok());
  FUZZ_CHECK(std::equal(replays->begin(), replays->end(), again->begin(),
                        again->end(), IsSame));
}

}  // namespace
}  // namespace trivet

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  trivet::Run(trivet::Input(data, size).Rest());
  return 0;
}
