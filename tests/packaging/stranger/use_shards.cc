// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/shards/shard_router.h"

int main() {
  return trivet::ShardRouter(nullptr, "t").Find("k").node.empty() ? 0 : 1;
}
