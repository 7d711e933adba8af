// SPDX-License-Identifier: Apache-2.0
//
// The default implementations of ShardHost's optional methods.

#include "trivet/parts/shards/shard_host.h"

#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/status.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// NOLINTBEGIN(performance-unnecessary-value-param): overrides may store the id.
void ShardHost::Send(const ShardStamp&, std::string, Done done) {
  std::move(done)(absl::UnimplementedError(
      "the ShardHost has no Send, so the shard stays where it is; implement "
      "ShardHost::Send, or use ShardOptions::Stateless() if shards have no "
      "data"));
}

void ShardHost::Tell(std::string, uint64_t) {}

void ShardHost::SendAhead(const ShardStamp&, std::string, bool, More done) {
  std::move(done)(false);
}
// NOLINTEND(performance-unnecessary-value-param)

TRIVET_NAMESPACE_END
}  // namespace trivet
