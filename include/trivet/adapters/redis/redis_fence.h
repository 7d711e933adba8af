// SPDX-License-Identifier: Apache-2.0
//
// RedisFenceLua: the resource's side of fencing, for what is protected by a
// lock and kept in Redis. FencingGate in Lua: the highest token stands in
// Redis, at a key of yours, and changes in the same script as what it guards.
//
//   const std::string script = std::string(RedisFenceLua()) + R"lua(
//     local refused = trivet_admit(KEYS[1], ARGV[1], ARGV[2])
//     if refused then return refused end
//     redis.call('SET', KEYS[2], ARGV[3])
//     return redis.status_reply('OK'))lua";
//
//   EVAL script 2 report:fence report GENERATION TOKEN text
//
// Any lock backend's tokens will do: GENERATION and TOKEN are the two fields of
// FencingToken in decimal. The whole of them counts, not the 53 bits that Lua's
// numbers have. The key holds a hash, `generation` and `token`; to adopt a new
// generation write it by hand.
//
// A Redis that forgets its last moments forgets what it admitted in them too,
// together with what was written.

#ifndef TRIVET_ADAPTERS_REDIS_REDIS_FENCE_H_
#define TRIVET_ADAPTERS_REDIS_REDIS_FENCE_H_

#include <string_view>

#include "trivet/config.h"

namespace trivet {
inline namespace v0_1 {

// Defines trivet_admit(key, generation, token), to stand before a script's own
// text. It answers nil and remembers the token; or an error reply, and has
// written nothing: "STALE ..." where a later holder has written, "GENERATION
// ..." for a token of another generation, "INVALID ..." for what is no token,
// "DAMAGED ..." where the key holds what it never wrote. It raises an error if
// the key holds no hash. The text lives as long as the program.
TRIVET_EXPORT std::string_view RedisFenceLua();

}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_REDIS_REDIS_FENCE_H_
