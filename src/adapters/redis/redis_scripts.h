// SPDX-License-Identifier: Apache-2.0
//
// RedisScript: the Lua scripts that make each lock operation atomic.
//
//   KEYS[1]  the lease: a string with the lease id; expires with the lease
//   KEYS[2]  the fence: a hash that describes the last grant
//   KEYS[3]  the generation of all tokens: a string
//   KEYS[4]  the high-water mark: a hash, the last grant of any lock
//   ARGV     the lease id, the script's own arguments, the takeover if the
//            script takes it, the server's run_id
//
// See "Scripting with Lua" in the Redis 7.0 manual.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_SCRIPTS_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_SCRIPTS_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Redis caches a script under its SHA-1, so `sha1` must match `text`.
struct RedisScript {
  std::string_view sha1;
  std::string_view text;
  size_t keys;                  // How many of the keys above it takes.
  bool has_parts = false;       // See RenewLeaseScript.
  bool takes_takeover = false;  // See RedisTakeover::Arguments.
};

// Arguments: ttl in ms, owner, fence retention in ms ("" for unlimited), the ms
// that a waiter has waited ("try" for a try, "" to ignore reservations), "1" if
// a refusal must write, the grace period in ms, RedisKeys::HeldListOf. In newer
// servers, WAIT covers a lease of another connection only after a write of its
// own.
//
// Returns {1, token, generation} if granted. Otherwise returns {0, the
// remaining ms of the lease, reservation or grace period, a RedisRefusal},
// where -1 ms means no expiry.
TRIVET_EXPORT const RedisScript& AcquireScript();

enum class RedisRefusal : int64_t {
  kPlain = 0,
  kHasReserved = 1,     // The caller has reserved the next grant.
  kOnlyReserved = 2,    // Only a reservation refuses this new waiter.
  kAfterTakeover = 3,   // The grace period refuses a free lock.
  kOnAnEmptyServer = 4  // The same, but the server may be a new one.
};

// Argument: ttl in ms. Returns {1, token, generation}, or {0} if the lease is
// lost.
TRIVET_EXPORT const RedisScript& RenewScript();

// Arguments: the channel to publish on, fence retention, "1" if the lock is a
// job's record. Returns {1}.
TRIVET_EXPORT const RedisScript& ReleaseScript();

// The parts of Renew and Release, for a migrating slot whose keys are split
// between two masters. Each takes only the key in its name, and the arguments
// of the whole script. RenewLease returns {1} or {0}, and the others return
// what the whole script does.
TRIVET_EXPORT const RedisScript& RenewLeaseScript();
TRIVET_EXPORT const RedisScript& RenewFenceScript();
TRIVET_EXPORT const RedisScript& ReleaseFenceScript();
TRIVET_EXPORT const RedisScript& ReleaseLeaseScript();

// Read-only. Returns {1, token, generation, owner, 1 if the holder has this
// lease id or else 0, its remaining ms}, {1} if a foreign client holds the
// lock, or {0} if it is free.
TRIVET_EXPORT const RedisScript& InspectScript();

// Takes the expiry off the fence of a job's record that still has one, so that
// the record cannot be evicted. Argument: RedisKeys::HeldListOf. Returns {1}.
TRIVET_EXPORT const RedisScript& KeepRecordScript();

// Argument: a token. Gives the lease with that token this lease id. Returns
// {1}, or {0} if there is no such lease.
TRIVET_EXPORT const RedisScript& BreakScript();

// Read-only. Its key only chooses the server. Arguments: a cursor and a
// pattern, as for SCAN; "1" to omit the fences of free locks. Returns {the next
// cursor, keys...}.
TRIVET_EXPORT const RedisScript& ScanScript();

// Read-only. Its keys are the leases of any number of locks, then their fences,
// and then the high-water mark. Argument: the grace period in ms. Returns {1,
// the indexes of the locks that may be held...}.
TRIVET_EXPORT const RedisScript& FindHeldScript();

// Tells the other clients that the server has replaced an earlier one. Its only
// key is the high-water mark. Returns {1}.
TRIVET_EXPORT const RedisScript& WitnessScript();

// Read-only. Returns {seconds, microseconds}.
TRIVET_EXPORT const RedisScript& ClockScript();

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_SCRIPTS_H_
