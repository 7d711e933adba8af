// SPDX-License-Identifier: Apache-2.0
//
// `trivet shards status`, `accept`, `drain` and `undrain`.

#ifndef TRIVET_SRC_CLI_SHARDS_SHARDS_COMMAND_H_
#define TRIVET_SRC_CLI_SHARDS_SHARDS_COMMAND_H_

#include <iosfwd>
#include <string>

#include "absl/status/status.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

enum class ShardsVerb { kStatus, kAccept, kDrain, kUndrain };

struct ShardsCommand {
  std::string url;
  std::string table = "shards";
  std::string id;
  bool json = false;
  bool wait = false;
};

absl::Status RunShards(ShardsVerb verb, const ShardsCommand& command,
                       std::ostream& out);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_SHARDS_SHARDS_COMMAND_H_
