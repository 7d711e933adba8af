// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_scripts.h"

#include "absl/time/time.h"
#include "src/store/reservation.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

static_assert(kReserveAfter == absl::Milliseconds(250), "see RESERVE_AFTER");
static_assert(kReservationLasts == absl::Milliseconds(250), "see LASTS");

// Sets `holder` to the lease id, or to false if the lock is free. In the plain
// layout, a key of another type is a foreign lock, such as Redisson's hash.
// `holder` is then a table, which equals no id.
#define TRIVET_LUA_HOLDER                                    \
  "local holder = redis.pcall('GET', KEYS[1])\n"             \
  "if type(holder) == 'table' then\n"                        \
  "  local plain = KEYS[2]:sub(-#KEYS[1]) == KEYS[1]\n"      \
  "  if not (plain and holder.err:find('WRONGTYPE')) then\n" \
  "    return holder\n"                                      \
  "  end\n"                                                  \
  "end"

// The "#!lua" line makes Redis reject a script before it starts if the server
// is a replica or out of memory. The other scripts relax that with flags.
//
// If a held lease's fence is missing or has an old generation, the lease gets a
// new token. The change tells its holder that the old token is no longer safe.
//
// A token is the server's time in microseconds, or the last token + 1 if that
// is larger. A plain counter would repeat tokens, because a server may forget
// its last grants when it restarts or becomes the master again. If the clock is
// behind after a restart, the token jumps by 2^32. Lua's numbers are exact up
// to 2^53, which lasts until the year 2255.
//
// The first block is a short cut for the usual grant: a free lock without a
// reservation, a retention, and a clock that is ahead of all tokens. It
// compares tokens as text, because converting numbers is slow.
//
// A fence that expires leaves its token in the high-water mark, and every new
// token is above that mark too. DEL clears a fence's expiry, because the
// documented ACL does not allow PERSIST. That happens only to a fence with the
// field `expires`, so no other fence may get an expiry: the next lease of a
// client without a retention would inherit it, and outlive its fence.
//
// DESIGN.md has the rules of a reservation. An empty field stands for a missing
// one, because the documented ACL does not allow HDEL.
//
// Redis does not roll back a failed script, so the writes follow the checks,
// and the lease is written after its fence.
constexpr RedisScript kAcquireScript = {
    "4686bf321f73c337071beaf498543c4330362528",
    R"lua(#!lua
)lua" TRIVET_LUA_HOLDER R"lua(
local call, run = redis.call, ARGV[#ARGV]
local time = call('TIME')
if not holder and ARGV[8] ~= '' then
  local last = call('HMGET', KEYS[2], 'token', 'next')
  local own, all = last[1], call('HMGET', KEYS[4], 'token')[1]
  local generation = call('GET', KEYS[3])
  local micros = time[2]
  if #micros < 6 then micros = ('00000' .. micros):sub(-6) end
  local token = time[1] .. micros
  own = own or all
  if generation and all and (last[2] or '') == '' and
     #own == #token and own < token and #all == #token and all < token and
     generation ~= '' and (generation .. own .. all):find('^%d+$') then
    call('HSET', KEYS[4], 'token', token, 'run', run)
    call('HSET', KEYS[2], 'token', token, 'run', run, 'generation', generation,
         'lease', ARGV[1], 'owner', ARGV[3], 'expires', '1')
    call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
    call('PEXPIRE', KEYS[2], ARGV[8])
    return {1, token, generation}
  end
end
local RESERVE_AFTER, LASTS = 250, 250
local is_try = ARGV[6] == 'try'
local waited = is_try and 0 or tonumber(ARGV[6])
local fence = redis.call('HMGET', KEYS[2], 'token', 'run', 'generation', 'lease', 'expires', 'next')
local now = time[1] * 1000000 + time[2]
local ms = (now - now % 1000) / 1000
local mine, behind, ends = fence[6] == ARGV[1], false, nil
if waited and fence[6] and fence[6] ~= '' then
  local turn = redis.call('HMGET', KEYS[2], 'next_since', 'next_until')
  ends = tonumber(turn[2])
  local lapsed = ends and (ends <= ms or ends > ms + LASTS)
  behind = not mine and not lapsed and
           (waited < RESERVE_AFTER or (tonumber(turn[1]) or 0) <= ms - waited)
end
if holder and holder ~= ARGV[1] then
  local reserves = waited and waited >= RESERVE_AFTER and fence[1] and not behind
  if reserves and (ends or not mine) then
    redis.call('HSET', KEYS[2], 'next', ARGV[1], 'next_since', ms - waited, 'next_until', '')
  elseif ARGV[7] == '1' and fence[4] then
    redis.call('HSET', KEYS[2], 'lease', fence[4])
  end
  return {0, redis.call('PTTL', KEYS[1]), reserves and 1 or 0}
end
if behind and not holder and is_try then
  if ends then return {0, ends - ms, 0} end
  redis.call('HSET', KEYS[2], 'next', '')
elseif behind and not holder then
  if not ends then redis.call('HSET', KEYS[2], 'next_until', ms + LASTS) end
  return {0, ends and ends - ms or LASTS, waited < RESERVE_AFTER and 2 or 0}
end
if mine then redis.call('HSET', KEYS[2], 'next', '') end
local known = redis.call('GET', KEYS[3])
local generation = known or ARGV[4]
local mark = redis.call('HMGET', KEYS[4], 'token', 'run')
local function after(grant)
  if not grant[1] then return now end
  local last = string.find(grant[1], '^%d+$') and tonumber(grant[1])
  if not last or last > 9000000000000000 then return nil end
  if now > last + 1 then return now end
  return last + (grant[2] == run and 1 or 4294967296)
end
local after_fence, after_mark = after(fence), after(mark)
if not after_fence or not after_mark or not string.find(generation, '^%d+$') then
  return redis.error_reply('DAMAGED the fence holds no token')
end
local token = fence[1]
local expires = ARGV[5] ~= ''
if not holder or fence[4] ~= ARGV[1] or fence[3] ~= known then
  token = string.format('%.0f', math.max(after_fence, after_mark))
  if not known then redis.call('SET', KEYS[3], generation) end
  local function record(...)
    redis.call('HSET', KEYS[2], 'token', token, 'run', run,
               'generation', generation, 'lease', ARGV[1], 'owner', ARGV[3], ...)
  end
  if expires then
    redis.call('HSET', KEYS[4], 'token', token, 'run', run)
    record('expires', '1')
  else
    if fence[5] then redis.call('DEL', KEYS[2]) end
    record()
  end
elseif not fence[5] then
  expires = false
end
local ttl, left = tonumber(ARGV[2]), holder and redis.call('PTTL', KEYS[1]) or 0
if not holder then
  redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
elseif left < ttl then
  redis.call('PEXPIRE', KEYS[1], ARGV[2])
end
if expires then
  redis.call('PEXPIRE', KEYS[2], string.format('%.0f', math.max(ttl, left) + ARGV[5]))
end
return {1, token, generation}
)lua",
    /*keys=*/4};

// Never shortens a lease.
constexpr RedisScript kRenewScript = {
    "9fc1a8e9b55f8e3802d0ef30769a16046661b905",
    R"lua(#!lua flags=allow-oom
)lua" TRIVET_LUA_HOLDER R"lua(
if holder ~= ARGV[1] then return {0} end
local fence = redis.call('HMGET', KEYS[2], 'token', 'generation', 'lease', 'expires')
if fence[3] ~= ARGV[1] or fence[2] ~= redis.call('GET', KEYS[3]) then
  return {0}
end
if redis.call('PTTL', KEYS[1]) < tonumber(ARGV[2]) then
  redis.call('PEXPIRE', KEYS[1], ARGV[2])
  if ARGV[3] ~= '' and fence[4] then
    redis.call('PEXPIRE', KEYS[2], string.format('%.0f', ARGV[2] + ARGV[3]))
  end
end
return {1, fence[1], fence[2]}
)lua",
    /*keys=*/3, /*has_parts=*/true};

// Deletes only the caller's own lease or reservation. pcall lets the release
// succeed for a user without permission to publish.
constexpr RedisScript kReleaseScript = {
    "fb5e8c644ad97f2dcd9db4499ed6a91d4cb6e922",
    R"lua(#!lua flags=allow-oom
)lua" TRIVET_LUA_HOLDER R"lua(
local LASTS = 250
local fence = redis.call('HMGET', KEYS[2], 'expires', 'next', 'next_until')
if holder == ARGV[1] then
  redis.call('DEL', KEYS[1])
  if ARGV[3] ~= '' and fence[1] then redis.call('PEXPIRE', KEYS[2], ARGV[3]) end
  if fence[2] ~= '' and fence[3] == '' then
    local time = redis.call('TIME')
    redis.call('HSET', KEYS[2], 'next_until', time[1] * 1000 + math.floor(time[2] / 1000) + LASTS)
  end
  redis.pcall('PUBLISH', ARGV[2], '')
elseif fence[2] == ARGV[1] then
  redis.call('HSET', KEYS[2], 'next', '')
  redis.pcall('PUBLISH', ARGV[2], '')
end
return {1}
)lua",
    /*keys=*/2, /*has_parts=*/true};

constexpr RedisScript kRenewLeaseScript = {
    "6292edb67795413c541f369fed4ba714f41068e7",
    R"lua(#!lua flags=allow-oom
local holder = redis.pcall('GET', KEYS[1])
if type(holder) == 'table' and not holder.err:find('WRONGTYPE') then return holder end
if holder ~= ARGV[1] then return {0} end
if redis.call('PTTL', KEYS[1]) < tonumber(ARGV[2]) then
  redis.call('PEXPIRE', KEYS[1], ARGV[2])
end
return {1}
)lua",
    /*keys=*/1};

constexpr RedisScript kRenewFenceScript = {
    "e1889a223947d07d0e19728f33d36fef24fb5a5e",
    R"lua(#!lua flags=allow-oom
local fence = redis.call('HMGET', KEYS[1], 'token', 'generation', 'lease', 'expires')
if fence[3] ~= ARGV[1] then return {0} end
if ARGV[3] ~= '' and fence[4] and redis.call('PTTL', KEYS[1]) < ARGV[2] + ARGV[3] then
  redis.call('PEXPIRE', KEYS[1], string.format('%.0f', ARGV[2] + ARGV[3]))
end
return {1, fence[1], fence[2]}
)lua",
    /*keys=*/1};

constexpr RedisScript kReleaseLeaseScript = {
    "ad01b0da4e95aa1b3a086e44031ac1a90db4a1b8",
    R"lua(#!lua flags=allow-oom
local holder = redis.pcall('GET', KEYS[1])
if type(holder) == 'table' and not holder.err:find('WRONGTYPE') then return holder end
if holder == ARGV[1] then
  redis.call('DEL', KEYS[1])
  redis.pcall('PUBLISH', ARGV[2], '')
end
return {1}
)lua",
    /*keys=*/1};

constexpr RedisScript kInspectScript = {
    "dac0a44a31a970db9f7d5af04b2adb90ac31c2c2",
    R"lua(#!lua flags=no-writes
)lua" TRIVET_LUA_HOLDER R"lua(
if not holder then return {0} end
local fence = redis.call('HMGET', KEYS[2], 'token', 'generation', 'owner', 'lease')
if fence[4] ~= holder then return {1} end
return {1, fence[1], fence[2], fence[3], holder == ARGV[1] and 1 or 0,
        redis.call('PTTL', KEYS[1])}
)lua",
    /*keys=*/2};

constexpr RedisScript kBreakScript = {
    "c3be21db3f27ab42465b75f5869bf1acc636610f",
    R"lua(#!lua flags=allow-oom
)lua" TRIVET_LUA_HOLDER R"lua(
local fence = redis.call('HMGET', KEYS[2], 'token', 'lease')
if fence[1] ~= ARGV[2] or fence[2] ~= holder then return {0} end
redis.call('SET', KEYS[1], ARGV[1], 'KEEPTTL')
redis.call('HSET', KEYS[2], 'lease', ARGV[1])
return {1}
)lua",
    /*keys=*/2};

constexpr RedisScript kScanScript = {"8547cd83229682fa430ebf0f84d992bd691b2eb5",
                                     R"lua(#!lua flags=no-writes
local page = redis.call('SCAN', ARGV[2], 'MATCH', ARGV[3], 'COUNT', 500)
return {page[1], unpack(page[2])}
)lua",
                                     /*keys=*/1};

constexpr RedisScript kFindHeldScript = {
    "aa638ef264df84c848b64a327707f38d27ee6e90",
    R"lua(#!lua flags=no-writes
local found = {1}
for i, key in ipairs(KEYS) do
  if redis.call('PTTL', key) ~= -2 then found[#found + 1] = i - 1 end
end
return found
)lua",
    /*keys=*/0};

constexpr RedisScript kClockScript = {
    "a6ecd5a089a0705740f3ae8b6970a809b257cc82",
    R"lua(#!lua flags=no-writes
local time = redis.call('TIME')
return {time[1], time[2]}
)lua",
    /*keys=*/2};

#undef TRIVET_LUA_HOLDER

}  // namespace

const RedisScript& AcquireScript() { return kAcquireScript; }
const RedisScript& RenewScript() { return kRenewScript; }
const RedisScript& ReleaseScript() { return kReleaseScript; }
const RedisScript& RenewLeaseScript() { return kRenewLeaseScript; }
const RedisScript& RenewFenceScript() { return kRenewFenceScript; }
const RedisScript& ReleaseLeaseScript() { return kReleaseLeaseScript; }
const RedisScript& InspectScript() { return kInspectScript; }
const RedisScript& BreakScript() { return kBreakScript; }
const RedisScript& ScanScript() { return kScanScript; }
const RedisScript& FindHeldScript() { return kFindHeldScript; }
const RedisScript& ClockScript() { return kClockScript; }

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
