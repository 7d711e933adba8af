// SPDX-License-Identifier: Apache-2.0
//
// `trivet ring` shows how a set of nodes divides the keys.

#ifndef TRIVET_SRC_CLI_RING_RING_COMMAND_H_
#define TRIVET_SRC_CLI_RING_RING_COMMAND_H_

#include <cstdint>
#include <iostream>
#include <optional>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

// The command line. A file that is named "-" is standard input.
struct RingCommand {
  enum Format { kTable, kJson, kSvg };
  using Number = std::pair<uint32_t HashRingOptions::*, uint32_t>;

  std::string members_file;
  std::string secret_file;      // Empty: no secret.
  std::string placement;        // Empty: use the file's placement.
  std::vector<Number> numbers;  // Override the file's options.

  std::vector<std::string> removed;     // Ids.
  std::vector<std::string> added;       // "id [weight [zone]]".
  std::vector<std::string> reweighted;  // "id weight".

  // If any keys are given, the command prints only their nodes.
  std::vector<std::string> keys;
  std::string keys_file;  // Empty: none.

  uint32_t replicas = 1;
  bool zones = false;
  bool arcs = false;
  Format format = kTable;
  std::string hash_tag;  // Two delimiters, such as "{}". Empty: none.

  std::string key_hash;  // Empty: use the file's.
  std::string pool;      // Empty: the file's only one.
  double even = 0;       // In percent. Above 0, it is the only report.
};

// Prints the nodes' shares and the data that the change moves, or the nodes of
// the given keys. Removals, additions and new weights apply in that order, as
// one change. An error names the option, or the file and position. Notes on how
// the input was interpreted go to `notes`.
absl::Status RunRingCommand(const RingCommand& given, std::ostream& out,
                            std::ostream& notes = std::cerr);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_RING_RING_COMMAND_H_
