// SPDX-License-Identifier: Apache-2.0
//
// The real libmemcached as a ring, and a HashRing with the same placement.
// libmemcached only maps keys to servers here: it opens no connection.

#ifndef TRIVET_BENCH_LIBMEMCACHED_H_
#define TRIVET_BENCH_LIBMEMCACHED_H_

#include <libmemcached/memcached.h>

#include <memory>
#include <string_view>
#include <vector>

#include "bench/workload.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet::bench {

// Weighted ketama: 160 points a node, whatever `size.vnodes` is.
class Libmemcached {
 public:
  explicit Libmemcached(const Size& size,
                        memcached_hash_t hash = MEMCACHED_HASH_MD5)
      : nodes_(Members(size.nodes)) {
    memcached_behavior_set(client_.get(), MEMCACHED_BEHAVIOR_KETAMA_WEIGHTED,
                           1);
    memcached_behavior_set(client_.get(), MEMCACHED_BEHAVIOR_HASH, hash);
    for (const RingNode& node : nodes_) {
      memcached_server_add_with_weight(client_.get(), node.id.c_str(),
                                       MEMCACHED_DEFAULT_PORT, node.weight);
    }
  }

  NodeIndex LookupIndex(std::string_view key) const {
    return memcached_generate_hash(client_.get(), key.data(), key.size());
  }
  const RingNode& Lookup(std::string_view key) const {
    return nodes_[LookupIndex(key)];
  }

 private:
  std::vector<RingNode> nodes_;
  std::unique_ptr<memcached_st, void (*)(memcached_st*)> client_{
      memcached_create(nullptr), memcached_free};
};

// With twemproxy's default hash.
struct LibmemcachedFnv : Libmemcached {
  explicit LibmemcachedFnv(const Size& size)
      : Libmemcached(size, MEMCACHED_HASH_FNV1A_64) {}
};

template <KeyHash Hash = KeyHash::kMd5>
HashRing RingLikeLibmemcached(const Size& size) {
  HashRingOptions options;
  options.key_hash = Hash;
  options.placement = Placement::kKetamaWeighted;
  HashRing::Builder builder(options);
  for (const RingNode& node : Members(size.nodes)) builder.Add(node);
  return builder.Build().value();
}

}  // namespace trivet::bench

#endif  // TRIVET_BENCH_LIBMEMCACHED_H_
