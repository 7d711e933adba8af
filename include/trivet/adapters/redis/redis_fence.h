// SPDX-License-Identifier: Apache-2.0
//
// RedisFenceLua: checks fencing tokens for data stored in Redis, as FencingGate
// does. The fence is a key that you choose. It is updated in the same Lua
// script as the data.
//
//   const std::string script = std::string(RedisFenceLua()) + R"lua(
//     local refused = trivet_admit(KEYS[1], ARGV[1], ARGV[2])
//     if refused then return refused end
//     redis.call('SET', KEYS[2], ARGV[3])
//     return redis.status_reply('OK'))lua";
//
//   EVAL script 2 report:fence report GENERATION TOKEN text
//
// Read your data only after trivet_admit, in the same script or a later one.
// Otherwise a former holder can write between your read and your write.
//
// Tokens from any lock backend work. GENERATION and TOKEN are the two fields of
// FencingToken in decimal. All 64 bits are compared, although Lua's numbers
// have only 53. The fence is a hash with the fields `generation` and `token`.
// It refuses a token whose generation differs from the stored one, as can
// happen after the lock store was rebuilt. To accept the new generation, write
// both fields by hand.
//
// If Redis loses its most recent writes, it loses the tokens admitted for those
// writes too.

#ifndef TRIVET_ADAPTERS_REDIS_REDIS_FENCE_H_
#define TRIVET_ADAPTERS_REDIS_REDIS_FENCE_H_

#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Returns Lua code to prepend to your script. The text is valid for the life of
// the program. The code defines trivet_admit(key, generation, token), which
// either records the token and returns nil, or writes nothing and returns an
// error reply:
//   "STALE ..."       A later holder has written.
//   "GENERATION ..."  The token belongs to another generation.
//   "INVALID ..."     The arguments are not a valid token.
//   "DAMAGED ..."     The hash at `key` does not hold a valid token.
// trivet_admit raises a Lua error if `key` holds a type other than a hash.
TRIVET_EXPORT std::string_view RedisFenceLua();

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_REDIS_REDIS_FENCE_H_
