// SPDX-License-Identifier: Apache-2.0
//
// The inputs of a HashRing: its nodes, and the options that put nodes and keys
// on the ring.
//
// The ring is a circle of 64-bit positions, called *tokens*. A node's id and
// weight determine several tokens, which are the node's *points* (also called
// virtual nodes, or vnodes). A key is hashed to one token. The key's *owner* is
// the node that has the first point at or after that token. A node's *share* is
// the fraction of all keys that it owns.
//
//   HashRingOptions options;
//   options.vnodes_per_weight = 1000;        // Better balance, more memory.
//   options.secret = secret_from_my_config;  // The same in every process.
//   HashRing::Builder builder(options);
//
// These types are plain values. HashRing::Builder::Build validates them, and
// its errors name the field, the value and the limit.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_RING_PLACEMENT_H_
#define TRIVET_RING_PLACEMENT_H_

#include <cstdint>
#include <string>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// A position on the circle. Arithmetic on tokens wraps around at 2^64.
using Token = uint64_t;

// A member of a ring.
struct RingNode {
  // The id determines the node's points, and must be unique within a ring. It
  // has 1 to 255 arbitrary bytes, which are compared and hashed without
  // normalisation.
  std::string id;

  // The node's relative share of the keys. At least 1. With Placement::kTrivet
  // and Placement::kEven, a change of weight moves keys only to or from this
  // node.
  uint32_t weight = 1;

  // The failure domain, at most 255 bytes. HashRing::PreferZones spreads
  // replicas over zones. A zone never affects the owner of a key. All nodes
  // with an empty zone count as one zone.
  std::string zone;

  friend bool operator==(const RingNode& a, const RingNode& b) {
    return a.id == b.id && a.weight == b.weight && a.zone == b.zone;
  }
  friend bool operator!=(const RingNode& a, const RingNode& b) {
    return !(a == b);
  }
};

// The algorithm that maps nodes and keys to tokens. A later release may add
// placements, but never changes an existing one. src/ring/DESIGN.md has the
// formulas.
//
// All values except kTrivet and kEven are compatible placements: they match
// another program bit for bit, including its defects. For a compatible
// placement:
// - A node's id must be the text that the other program hashes.
// - Order matters. Add nodes in the order of that program's configuration.
//   HashRing::nodes() keeps that order. The exception is kTwemproxy, which
//   sorts the nodes as twemproxy does.
// - The weights must add up to at most 4294967295.
enum class Placement {
  // The default. A node's 64-bit points depend only on that node: each point is
  // the XXH3 hash of the node's id, mixed with a counter.
  kTrivet,

  // Matches Envoy's ring_hash with XX_HASH. It also matches gRPC's ring_hash if
  // HashRingOptions::ring_size_max is 4096, which is gRPC's cap. Both
  // statements refer to those programs' source code of 2025. A node's id is the
  // text that Envoy hashes for a host, by default "ADDRESS:PORT". The options
  // ring_size_min and ring_size_max determine the number of points.
  //
  // Defects: adding or removing a host moves keys between the other hosts. With
  // more hosts than ring_size_max, some hosts get no points. For example, with
  // 10,000 hosts and a ring_size_max of 4096, 5,904 hosts get no points, and
  // adding one host moves 67 % of all keys.
  kEnvoy,

  // Matches libketama 1.0 (Last.fm). A node's id is its address in libketama's
  // server file, such as "10.0.1.1:11211". Its weight is the value in that
  // file's memory column.
  //
  // Defects: a server with a small weight may get no points (for example, a
  // server of weight 1 in a pool of 10 where the others have weight 100).
  // Changing one server moves keys between the others. The 32-bit points can
  // collide. In pools of 61, 122, 237... equal servers, rounding gives each
  // server 156 points instead of 160.
  kKetama,

  // Matches libmemcached 1.1.4 with MEMCACHED_BEHAVIOR_KETAMA_WEIGHTED. The id
  // is "HOST:PORT". A trailing ":11211" is not hashed, so "HOST" and
  // "HOST:11211" get the same points. For twemproxy, use kTwemproxy.
  //
  // Defects: as for kKetama, except that the pools in which each server gets
  // only 156 points are those of 25, 47, 50, 55... equal servers.
  kKetamaWeighted,

  // Matches "hash KEY consistent" in an upstream of nginx 1.22.1. The id is the
  // argument of "server": "HOST:PORT", "HOST", "[IPV6]:PORT" or "unix:PATH".
  // trivet differs from nginx only for an empty key: nginx sends that key to
  // any server, whereas trivet hashes it with CRC-32 like other keys.
  //
  // Defects: when 32-bit points collide, only the first server keeps the point.
  // A server may therefore have slightly fewer than weight x vnodes_per_weight
  // points.
  kNginx,

  // Matches libmemcached 1.1.4 with MEMCACHED_BEHAVIOR_KETAMA, or another
  // consistent distribution without weights. The id is as for kKetamaWeighted.
  // Each server has 100 points, which are computed with the same hash function
  // as the keys. Every weight must be 1, because libmemcached otherwise
  // switches to kKetamaWeighted.
  //
  // Defects: with an FNV hash, the points lie in clusters and the shares are
  // very uneven.
  kKetamaUnweighted,

  // Gives more even shares than kTrivet, with the same guarantees: the order of
  // Add does not matter, and no key moves between unchanged nodes. This
  // placement has no points. Instead it cuts the circle into equal ranges,
  // called arcs (see arc_bits), and ranks all nodes separately for each arc.
  // The first node of an arc's ranking owns the arc, and HashRing::Walk yields
  // the nodes in the order of that ranking. A large weight takes no more memory
  // than a small one. A ring has at most 65,534 nodes.
  //
  // Costs: finding the nodes after the owner takes time linear in the number of
  // nodes. Every change of the members builds the whole ring again, and Diff
  // (in ring_diff.h) returns many short ranges.
  kEven,

  // Matches twemproxy 0.5.0 with its default settings, "distribution: ketama"
  // and "hash: fnv1a_64". For another hash, set HashRingOptions::key_hash. The
  // order of Add does not matter. The id is the server's name if it has one, or
  // else "HOST:PORT" or a socket's "PATH:". A trailing ":11211" is not hashed,
  // so append a second ":11211" to a name that ends in one.
  //
  // This is a ketama placement, and has the defects of kKetamaWeighted.
  kTwemproxy,
};

// The function that hashes keys in the ketama placements. The values have the
// same names as in twemproxy and libmemcached. Some hash functions of those two
// programs read each byte as a char. trivet treats that char as signed, as
// their builds for x86-64 do.
enum class KeyHash {
  // The default of the program that the placement matches: kFnv1a64 for
  // kTwemproxy, kOneAtATime for kKetamaUnweighted, and kMd5 for the other
  // ketama placements. The remaining placements allow only kDefault.
  kDefault,
  kMd5,
  kFnv1a64,  // twemproxy's default.
  kFnv1a32,
  kFnv164,
  kFnv132,
  kMurmur,
  kCrc32,  // libmemcached's CRC. It has 15 bits, so few nodes get keys.
  kCrc32a,
  kOneAtATime,
};

// How a ring places nodes and keys. All processes must use the same options.
struct HashRingOptions {
  Placement placement = Placement::kTrivet;

  // For kTrivet and kNginx, this is the number of points per unit of weight,
  // and must be at least 1. For kKetama, kKetamaWeighted and kTwemproxy, it is
  // the number of points of a server of average weight, and must be a multiple
  // of 4. nginx and the ketama programs use 160. The remaining placements
  // ignore this option.
  //
  // More points even out the shares and cost 17 bytes each. Among many equal
  // nodes, the largest share is about 1.3 times the mean with 160 points per
  // node, and 1.1 times with 1000.
  uint32_t vnodes_per_weight = 160;

  // Envoy's minimum_ring_size and maximum_ring_size. Only kEnvoy uses them, and
  // requires 1 <= ring_size_min <= ring_size_max <= 8388608.
  uint32_t ring_size_min = 1024;
  uint32_t ring_size_max = 8388608;

  // A secret for the hash function, of up to 4096 bytes. It must be empty
  // unless the placement is kTrivet or kEven. Without a secret, anyone can
  // compute the placement.
  //
  // A secret makes it impractical to choose many keys that map to one node, as
  // long as the attacker cannot guess the secret or observe where keys go. Use
  // at least 16 random bytes. XXH3 is a fast keyed hash, not a cryptographic
  // one.
  std::string secret;

  KeyHash key_hash = KeyHash::kDefault;

  // kEven cuts the circle into 2^arc_bits arcs, which take 2 bytes each. The
  // value must be 8 to 24. The other placements ignore this option. Changing
  // the value later moves nearly all keys, so choose it for the largest number
  // of nodes that the ring will ever have. Allow 1,000 arcs for each node.
  uint32_t arc_bits = 20;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_RING_PLACEMENT_H_
