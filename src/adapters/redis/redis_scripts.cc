// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_scripts.h"

#include "absl/time/time.h"
#include "src/adapters/redis/redis_lua.h"
#include "src/store/reservation.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Never shortens a lease. Puts back a key that Redis has evicted.
constexpr LuaText kRenewText(R"lua(#!lua flags=allow-oom
local fence = redis.call('HMGET', KEYS[2], 'lease', 'token', 'generation')
)lua",
                             kLuaHolder, R"lua(
if holder ~= ARGV[1] or fence[1] ~= ARGV[1] or fence[3] ~= redis.call('GET', KEYS[3]) then
  return {0}
end
)lua",
                             kLuaNow, kLuaLife, R"lua(
redis.call('HSET', KEYS[2], 'ends', ms + life)
redis.call('SET', KEYS[1], ARGV[1], 'PX', life)
return {1, fence[2], fence[3]}
)lua");
constexpr RedisScript kRenewScript = {
    "7e184ce0cf28ff9700329c3fe119099c8dc9cf9d", kRenewText.view(),
    /*keys=*/3, /*has_parts=*/true};

// Ends the lease in the fence `fence_key`, by starting the fence's retention if
// it has one. A reserved fence gets no expiry, so that the next Acquire reads
// it. `fence` must begin with the fields `expires` and `next`.
constexpr char kLuaReleaseFence[] = R"lua(
if ARGV[3] ~= '' and fence[1] and (fence[2] or '') == '' then
  redis.call('PEXPIRE', fence_key, ARGV[3])
else
  redis.call('HSET', fence_key, 'ends', '0')
end
)lua";

// Deletes only the caller's own lease or reservation, or a job's record that
// has lost its fence. No caller can know the lease id of such a record. pcall
// lets the release succeed for a user without permission to publish.
static_assert(kReservationLasts == absl::Milliseconds(250), "see LASTS");
constexpr LuaText kReleaseText(R"lua(#!lua flags=allow-oom
local LASTS, fence_key = 250, KEYS[2]
local fence = redis.call('HMGET', fence_key, 'expires', 'next', 'lease')
)lua",
                               kLuaHolder, "if fence[3] == ARGV[1] then",
                               kLuaReleaseFence, R"lua(end
if holder == ARGV[1] or (holder and not fence[3] and ARGV[4] == '1') then
  redis.call('DEL', KEYS[1])
  if (fence[2] or '') ~= '' and redis.call('HMGET', fence_key, 'next_until')[1] == '' then
)lua",
                               kLuaNow, R"lua(
    redis.call('HSET', fence_key, 'next_until', ms + LASTS)
  end
  redis.pcall('PUBLISH', ARGV[2], '')
elseif fence[2] == ARGV[1] then
  redis.call('HSET', fence_key, 'next', '')
  redis.pcall('PUBLISH', ARGV[2], '')
end
return {1}
)lua");
constexpr RedisScript kReleaseScript = {
    "f12c0d271118c82142283533ec36c53cfd857b40", kReleaseText.view(),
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

constexpr LuaText kRenewFenceText(R"lua(#!lua flags=allow-oom
local fence = redis.call('HMGET', KEYS[1], 'lease', 'ends', 'token', 'generation')
if fence[1] ~= ARGV[1] then return {0} end
)lua",
                                  kLuaNow, R"lua(
redis.call('HSET', KEYS[1], 'ends', math.max(tonumber(fence[2]) or 0, ms + ARGV[2]))
return {1, fence[3], fence[4]}
)lua");
constexpr RedisScript kRenewFenceScript = {
    "07a898522e81b68cfa60e5991adab0b02b41681d", kRenewFenceText.view(),
    /*keys=*/1};

constexpr LuaText kReleaseFenceText(R"lua(#!lua flags=allow-oom
local fence_key = KEYS[1]
local fence = redis.call('HMGET', fence_key, 'expires', 'next', 'lease')
if fence[3] ~= ARGV[1] then return {1} end
)lua",
                                    kLuaReleaseFence, "return {1}\n");
constexpr RedisScript kReleaseFenceScript = {
    "67172781c53b5cea6e4e0ad9d796b08d8adb6092", kReleaseFenceText.view(),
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

constexpr LuaText kInspectText(R"lua(#!lua flags=no-writes
local fence = redis.call('HMGET', KEYS[2], 'lease', 'token', 'generation', 'owner')
)lua",
                               kLuaHolder, R"lua(
if not holder then return {0} end
if fence[1] ~= holder then return {1} end
return {1, fence[2], fence[3], fence[4], holder == ARGV[1] and 1 or 0,
        kept or redis.call('PTTL', KEYS[1])}
)lua");
constexpr RedisScript kInspectScript = {
    "105c17d794c009a2923a1ca8d8048eb4f23dac01", kInspectText.view(),
    /*keys=*/2};

// Releases up to 0.13 give the fence of a held lease an expiry.
constexpr LuaText kKeepRecordText(R"lua(#!lua flags=allow-oom
local left = redis.call('PTTL', KEYS[1])
if left <= 0 or redis.call('PTTL', KEYS[2]) < 0 then return {1} end
local fence = redis.call('HMGET', KEYS[2], 'lease', 'token', 'generation', 'owner')
if fence[1] ~= redis.call('GET', KEYS[1]) then return {1} end
local list = redis.call('HMGET', KEYS[4], ARGV[2])[1] or ''
)lua",
                                  kLuaNow, R"lua(
redis.call('HSET', KEYS[4], ARGV[2], list .. #KEYS[2] .. ':' .. KEYS[2] .. ' ')
redis.call('DEL', KEYS[2])
redis.call('HSET', KEYS[2], 'lease', fence[1], 'token', fence[2], 'generation', fence[3],
           'owner', fence[4], 'ends', ms + left, 'expires', '1')
return {1}
)lua");
constexpr RedisScript kKeepRecordScript = {
    "e15528e52f45814fa7c8c085bfd64c0cb065007d", kKeepRecordText.view(),
    /*keys=*/4};

constexpr LuaText kBreakText(R"lua(#!lua flags=allow-oom
local fence = redis.call('HMGET', KEYS[2], 'lease', 'token')
)lua",
                             kLuaHolder, R"lua(
if fence[2] ~= ARGV[2] or fence[1] ~= holder then return {0} end
redis.call('SET', KEYS[1], ARGV[1], 'XX', 'KEEPTTL')
redis.call('HSET', KEYS[2], 'lease', ARGV[1])
return {1}
)lua");
constexpr RedisScript kBreakScript = {
    "9f77e77de708ae6963ac9b0aa4444dd28048e4f4", kBreakText.view(),
    /*keys=*/2};

// A lease's key is reported too, and so is every key on a server that forbids
// undeclared keys. HMGET fails in both cases.
constexpr LuaText kScanText(
    R"lua(#!lua flags=no-writes,allow-cross-slot-keys
local page = redis.call('SCAN', ARGV[2], 'MATCH', ARGV[3], 'COUNT', 500)
)lua",
    kLuaNow, kLuaHasLease, R"lua(
local found = {page[1]}
for _, key in ipairs(page[2]) do
  if ARGV[4] ~= '1' or redis.pcall('HMGET', key, 'ends').err or has_lease(key) then
    found[#found + 1] = key
  end
end
return found
)lua");
constexpr RedisScript kScanScript = {"3b1a2d4a6d6809c97bc5bf0c3628723dcc97eaa5",
                                     kScanText.view(),
                                     /*keys=*/1};

// A writer runs this for 64 slots, so the loop avoids global variables and
// calls of Lua functions, such as `has_lease`.
//
// One EXISTS usually shows that no lease's key exists. Each key is read by
// itself if the user may not run EXISTS, which the documented ACL omits, or if
// there are too many keys for `unpack`. Asking for the permission first keeps
// denials out of the server's ACL LOG.
constexpr LuaText kFindHeldText("#!lua flags=no-writes", kLuaNow, kLuaTakeover,
                                R"lua(
local call, keys, found = redis.call, KEYS, {1}
local count, is_in_grace = (#keys - 1) / 2, grace_left(ARGV[2]) > 0
local _, has_no_lease_key = pcall(function()
  return redis.acl_check_cmd('EXISTS', keys[1]) and call('EXISTS', unpack(keys, 1, count)) == 0
end)
for i = 1, count do
  local fence = keys[count + i]
  if is_in_grace or (has_no_lease_key ~= true and call('PTTL', keys[i]) ~= -2) or
     (call('PTTL', fence) == -1 and (tonumber(call('HMGET', fence, 'ends')[1]) or 0) > ms) then
    found[#found + 1] = i - 1
  end
end
return found
)lua");
constexpr RedisScript kFindHeldScript = {
    "f8403a9b501f809eb575f8fed2e3c2061231fa6a", kFindHeldText.view(),
    /*keys=*/0, /*has_parts=*/false, /*takes_takeover=*/true};

// A server without any data of the earlier one may have run beside it for some
// time. Its grace period then counts from its first request, and not from its
// start.
constexpr LuaText kWitnessText("#!lua flags=allow-oom", kLuaNow, kLuaTakeover,
                               R"lua(
if tonumber(mark[4]) then
  since = math.max(since, mark[4] - WITNESSES)
elseif not mark[1] and not mark[2] then
  since = ms
end
)lua",
                               kLuaNoteTakeover, "return {1}\n");
constexpr RedisScript kWitnessScript = {
    "15cf631392fef5adde65062592a6396c07a557b7", kWitnessText.view(),
    /*keys=*/1, /*has_parts=*/false, /*takes_takeover=*/true};

constexpr RedisScript kClockScript = {
    "a6ecd5a089a0705740f3ae8b6970a809b257cc82",
    R"lua(#!lua flags=no-writes
local time = redis.call('TIME')
return {time[1], time[2]}
)lua",
    /*keys=*/2};

}  // namespace

const RedisScript& RenewScript() { return kRenewScript; }
const RedisScript& ReleaseScript() { return kReleaseScript; }
const RedisScript& RenewLeaseScript() { return kRenewLeaseScript; }
const RedisScript& RenewFenceScript() { return kRenewFenceScript; }
const RedisScript& ReleaseFenceScript() { return kReleaseFenceScript; }
const RedisScript& ReleaseLeaseScript() { return kReleaseLeaseScript; }
const RedisScript& InspectScript() { return kInspectScript; }
const RedisScript& KeepRecordScript() { return kKeepRecordScript; }
const RedisScript& BreakScript() { return kBreakScript; }
const RedisScript& ScanScript() { return kScanScript; }
const RedisScript& FindHeldScript() { return kFindHeldScript; }
const RedisScript& WitnessScript() { return kWitnessScript; }
const RedisScript& ClockScript() { return kClockScript; }

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
