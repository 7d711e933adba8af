// SPDX-License-Identifier: Apache-2.0
// must not compile: deleted
//
// The pass would end at once, so the shard could move before the write.

#include "trivet/parts/shards/shard_node.h"

bool Store();

bool Serve(trivet::ShardNode& node) {
#ifdef TRIVET_CONTROL
  const auto pass = node.Write("key", 0);
  return pass.ok() && Store();
#else
  return node.Write("key", 0).ok() && Store();
#endif
}
