// SPDX-License-Identifier: Apache-2.0
//
// Replay files list histories to rerun. '#' starts a comment.
//
//   history txn 4711                       # scenario and seed
//   bug vote_before_force                  # activate this planted bug
//   off clock_rate_spread                  # reset this field of FaultOptions
//   keep envelope loss bank -> shard-a 17  # inject only the kept faults
//   history lock 8
//   mute crash bank 3                      # or: suppress the muted faults
//   history lock 9
//   keep none                              # inject no faults
//   end                                    # required, to detect truncation
//
// Fault ids do not refer to each other, so they keep their meaning when a host
// or a fault class is added. Files may be concatenated.

#ifndef TRIVET_SRC_TESTING_RUNNER_REPLAY_FILE_H_
#define TRIVET_SRC_TESTING_RUNNER_REPLAY_FILE_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/testing/history.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct Replay {
  std::string scenario;
  uint64_t seed = 0;
  testing::FaultFilter faults;
  std::string bug;  // Empty: none.
};

// Fails with kInvalidArgument, naming the line and the mistake.
absl::StatusOr<std::vector<Replay>> ParseReplays(std::string_view text);
std::string ToString(const std::vector<Replay>& replays);

// The same for a file; errors include `path`. I/O errors are kUnavailable.
absl::StatusOr<std::vector<Replay>> ReadReplays(const std::string& path);
absl::Status WriteReplays(const std::string& path,
                          const std::vector<Replay>& replays);

// Returns kUnavailable if the file cannot be written. Does not change it.
absl::Status CheckWritable(const std::string& path);

// Returns one line for each fault that `replay` names but that did not occur in
// `history`, the result of the replay. REQUIRES: the history ran to completion.
std::string StaleFaults(const Replay& replay, const testing::History& history);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_RUNNER_REPLAY_FILE_H_
