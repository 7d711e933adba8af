// SPDX-License-Identifier: Apache-2.0
//
// Runs `trivet txn` in this process.

#ifndef TRIVET_TESTS_CLI_TXN_TXN_TOOL_H_
#define TRIVET_TESTS_CLI_TXN_TXN_TOOL_H_

#include <sstream>
#include <string>

#include "absl/status/status.h"
#include "src/cli/txn/txn_command.h"

namespace trivet {

// Returns the output, or the error.
inline std::string TxnTool(const cli::TxnCommand& command,
                           const std::string& typed = "") {
  std::istringstream in(typed);
  std::ostringstream out;
  const absl::Status status = cli::RunTxn(command, in, out, out);
  return status.ok() ? out.str() : status.ToString();
}

}  // namespace trivet

#endif  // TRIVET_TESTS_CLI_TXN_TXN_TOOL_H_
