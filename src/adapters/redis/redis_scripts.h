// SPDX-License-Identifier: Apache-2.0
//
// RedisScript: what Redis does for us in one step, in its own Lua.
//
//   KEYS[1]  the lease: a string, the lease id; it expires when the lease does
//   KEYS[2]  the fence: a hash of the last grant
//   KEYS[3]  the generation of all tokens: a string
//   KEYS[4]  the high-water mark: a hash of the last grant whose fence expires
//   ARGV[1]  the lease id, then what each script says; last the run of the
//            server
//
// All answer an array: 0 if refused, and by an Acquire how many ms the holder
// has left, -1 for no end; otherwise 1, and of a grant the token and its
// generation. Redis, 7.0, "Scripting with Lua".

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_SCRIPTS_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_SCRIPTS_H_

#include <cstddef>
#include <string_view>

#include "trivet/config.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

// Redis knows a script that it has seen by its SHA-1.
struct RedisScript {
  std::string_view sha1;
  std::string_view text;
  size_t keys;  // How many of the keys above it takes.
};

// ttl in ms, owner, a new generation, fence retention in ms ("": for ever)
TRIVET_EXPORT const RedisScript& AcquireScript();

// ttl in ms, fence retention
TRIVET_EXPORT const RedisScript& RenewScript();

// channel to tell it on, fence retention
TRIVET_EXPORT const RedisScript& ReleaseScript();

// Answers of the holder also its token, the generation and its owner; of a
// foreign one nothing more. Changes nothing.
TRIVET_EXPORT const RedisScript& InspectScript();

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_SCRIPTS_H_
