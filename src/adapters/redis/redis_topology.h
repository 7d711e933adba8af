// SPDX-License-Identifier: Apache-2.0
//
// RedisTopology: the master of each slot, parsed from a server's reply. Under
// Sentinel, one master has all slots.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_TOPOLOGY_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_TOPOLOGY_H_

#include <hiredis/hiredis.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "src/adapters/redis/redis_replicas.h"
#include "src/io/endpoint.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct RedisTopology {
  struct Range {
    int first;
    Endpoint master;
  };

  // Returns null if no master serves `slot`.
  const Endpoint* MasterOf(int slot) const;

  std::string MasterNames() const;  // For messages.

  // Whether both describe one installation: they have a server in common.
  bool IsSameAs(const RedisTopology& other) const;

  // For Sentinels, which may know the master under different addresses.
  bool HasSameMasterAs(const RedisTopology& other) const;

  std::map<int, Range> ranges;  // By their last slot.
  // By Endpoint::ToString.
  std::map<std::string, Endpoint> masters;
  std::map<std::string, Endpoint> replicas;

  // A cluster's node ids; or the addresses and run ids of a Sentinel's master
  // and replicas.
  std::set<std::string> ids;
  std::string master_run_id;  // From a Sentinel that knows it.
  // A Sentinel's config-epoch, which each failover raises.
  uint64_t epoch = 0;
  size_t sentinels = 0;  // All that a Sentinel knows, with itself; 0 if hidden.
  bool is_promoting = false;  // This Sentinel is about to replace the master.

  // By the keys of `masters`. Discovery adds the standing and the time.
  std::map<std::string, RedisMasterView> views;
};

// Adds what the replies to SENTINEL MASTER and SENTINEL REPLICAS say.
void ReadSentinelState(const redisReply& master, const redisReply& replicas,
                       RedisTopology* topology);

// Reads the addresses in replies, and applies RedisOptions.address_map. A
// malformed reply is kUnavailable.
struct RedisAddressReader {
  // SENTINEL GET-MASTER-ADDR-BY-NAME. kNotFound: the name is unknown.
  absl::StatusOr<RedisTopology> FromSentinel(const redisReply& reply) const;

  // CLUSTER SLOTS.
  absl::StatusOr<RedisTopology> FromCluster(const redisReply& reply) const;

  // "MOVED SLOT HOST:PORT" or "ASK SLOT HOST:PORT".
  // REQUIRES: `reply` is an error.
  absl::StatusOr<Endpoint> FromRedirection(const redisReply& reply) const;

  const RedisOptions& options;
  std::string sender;  // The server's own host, which an empty host stands for.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_TOPOLOGY_H_
