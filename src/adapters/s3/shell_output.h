// SPDX-License-Identifier: Apache-2.0
//
// Runs a shell command with limits, and returns what it prints.

#ifndef TRIVET_SRC_ADAPTERS_S3_SHELL_OUTPUT_H_
#define TRIVET_SRC_ADAPTERS_S3_SHELL_OUTPUT_H_

#include <atomic>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Runs `command` in /bin/sh, in a process group of its own and without input.
// Kills that group, and returns kUnavailable, after `timeout`, after 64 KiB of
// output, or when `is_cancelled` becomes true. kUnknown: the command failed.
absl::StatusOr<std::string> ShellOutput(std::string command,
                                        absl::Duration timeout,
                                        const std::atomic<bool>& is_cancelled);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_S3_SHELL_OUTPUT_H_
