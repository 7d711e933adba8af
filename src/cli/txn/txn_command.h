// SPDX-License-Identifier: Apache-2.0
//
// `trivet txn list`, `show`, `resolve`, `accept`, `retire` and `move`.

#ifndef TRIVET_SRC_CLI_TXN_TXN_COMMAND_H_
#define TRIVET_SRC_CLI_TXN_TXN_COMMAND_H_

#include <iosfwd>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

struct TxnCommand {
  std::vector<std::string> sources;
  std::optional<std::string> id = {};     // For show and resolve.
  std::optional<Decision> decision = {};  // For resolve.
  bool json = false;
  bool yes = false;
  bool accepts = false;
  std::optional<std::string> retired = {};  // For retire.
  bool moves = false;
};

// A command that changes something writes its question to `err`, and reads the
// answer from `in`.
absl::Status RunTxn(const TxnCommand& command, std::istream& in,
                    std::ostream& out, std::ostream& err);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_TXN_TXN_COMMAND_H_
