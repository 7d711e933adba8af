// SPDX-License-Identifier: Apache-2.0
//
// The commands of `trivet shards`.

#ifndef TRIVET_SRC_CLI_SHARDS_SHARDS_COMMAND_H_
#define TRIVET_SRC_CLI_SHARDS_SHARDS_COMMAND_H_

#include <iosfwd>
#include <string>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

enum class ShardsVerb {
  kStatus,
  kAccept,
  kDrain,
  kUndrain,
  kCreate,
  kRecover,
  kCanStop,
  kSetCopies
};

struct ShardsCommand {
  std::string url;
  std::string table = "shards";
  std::string id;
  bool json = false;
  bool wait = false;
  ShardOptions layout = {};  // For kCreate. kSetCopies uses its `replicas`.
  ShardRouter::RecoverOptions recovery = {};
};

absl::Status RunShards(ShardsVerb verb, const ShardsCommand& command,
                       std::ostream& out);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_SHARDS_SHARDS_COMMAND_H_
