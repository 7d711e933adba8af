// SPDX-License-Identifier: Apache-2.0
//
// Writes scripts to files such as FOLDER/txn-4711/007_till_on_desk.txt.

#ifndef TRIVET_SRC_TESTING_RUNNER_SCRIPT_FOLDER_H_
#define TRIVET_SRC_TESTING_RUNNER_SCRIPT_FOLDER_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/testing/sim_main.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Creates `folder` and its parents. Fails with kUnavailable.
absl::Status MakeFolder(const std::string& folder);

// Creates one history's subfolder and deletes old scripts in it. Fails with
// kUnavailable. Does nothing if `folder` is "".
absl::Status MakeScriptFolder(const std::string& folder,
                              const std::string& scenario, uint64_t seed);

// Wraps `scenario` so that each history writes its scripts below `folder`,
// unless that is "". Writes are immediate, because the history may crash. The
// first write error is printed on stderr.
// REQUIRES: MakeScriptFolder() was called for each history.
testing::Scenario WritingScripts(const testing::Scenario& scenario,
                                 const std::string& folder);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_RUNNER_SCRIPT_FOLDER_H_
