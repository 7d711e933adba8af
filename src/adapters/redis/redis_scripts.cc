// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_scripts.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {
namespace {

// Each begins with what Redis is to refuse it for before it begins: writing to
// a replica, no memory; less for what frees.
//
// A lease whose own fence is gone, or is of data that was lost, has a new
// token: its holder learns that way that it cannot be told from a later one any
// more.
//
// A token is the server's time in microseconds, or the last one + 1 if that is
// larger: a server that was started anew, or is the master again, may have
// forgotten its last grants, which a step of one would repeat. If its clock is
// behind as well it jumps. Numbers in Lua are exact up to 2^53, the year 2255.
//
// A fence that expires leaves its token in the high-water mark, and every new
// token is above that mark too. DEL clears a fence's expiry, because the
// documented ACL does not allow PERSIST.
//
// What is written comes last, and the lease after its fence.
constexpr RedisScript kAcquireScript = {
    "44f9dbf3b951d88a737db6b7faa927d74f606616",
    R"lua(#!lua
local holder = redis.call('GET', KEYS[1])
if holder and holder ~= ARGV[1] then
  return {0, redis.call('PTTL', KEYS[1])}
end
local known = redis.call('GET', KEYS[3])
local generation = known or ARGV[4]
local fence = redis.call('HMGET', KEYS[2], 'token', 'run', 'generation', 'lease', 'expires')
local mark = redis.call('HMGET', KEYS[4], 'token', 'run')
local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local function after(grant)
  if not grant[1] then return now end
  local last = string.find(grant[1], '^%d+$') and tonumber(grant[1])
  if not last or last > 9000000000000000 then return nil end
  if now > last + 1 then return now end
  return last + (grant[2] == ARGV[6] and 1 or 4294967296)
end
local after_fence, after_mark = after(fence), after(mark)
if not after_fence or not after_mark or not string.find(generation, '^%d+$') then
  return redis.error_reply('DAMAGED the fence holds no token')
end
local token = fence[1]
local expires = ARGV[5] ~= ''
if not holder or fence[4] ~= ARGV[1] or fence[3] ~= generation then
  token = string.format('%.0f', math.max(after_fence, after_mark))
  if not known then redis.call('SET', KEYS[3], generation) end
  if expires then
    redis.call('HSET', KEYS[4], 'token', token, 'run', ARGV[6])
    redis.call('HSET', KEYS[2], 'expires', '1')
  elseif fence[5] then
    redis.call('DEL', KEYS[2])
  end
  redis.call('HSET', KEYS[2], 'token', token, 'run', ARGV[6],
             'generation', generation, 'lease', ARGV[1], 'owner', ARGV[3])
end
if not holder then
  redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
elseif redis.call('PTTL', KEYS[1]) < tonumber(ARGV[2]) then
  redis.call('PEXPIRE', KEYS[1], ARGV[2])
end
if expires then
  redis.call('PEXPIRE', KEYS[2],
             string.format('%.0f', redis.call('PTTL', KEYS[1]) + ARGV[5]))
end
return {1, token, generation}
)lua",
    /*keys=*/4};

// Never shortens.
constexpr RedisScript kRenewScript = {
    "ee4f4f12bbbecfb4b188a14b083cf5a799c4a356",
    R"lua(#!lua flags=allow-oom
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return {0} end
local fence = redis.call('HMGET', KEYS[2], 'token', 'generation', 'lease')
if fence[3] ~= ARGV[1] or fence[2] ~= redis.call('GET', KEYS[3]) then
  return {0}
end
if redis.call('PTTL', KEYS[1]) < tonumber(ARGV[2]) then
  redis.call('PEXPIRE', KEYS[1], ARGV[2])
  if ARGV[3] ~= '' then
    redis.call('PEXPIRE', KEYS[2], string.format('%.0f', ARGV[2] + ARGV[3]))
  end
end
return {1, fence[1], fence[2]}
)lua",
    /*keys=*/3};

// Whoever has lost it releases nothing. A user who may not publish releases all
// the same.
constexpr RedisScript kReleaseScript = {
    "48c73b984a11260319c8816501aaf5c391019dae",
    R"lua(#!lua flags=allow-oom
if redis.call('GET', KEYS[1]) == ARGV[1] then
  redis.call('DEL', KEYS[1])
  if ARGV[3] ~= '' then redis.call('PEXPIRE', KEYS[2], ARGV[3]) end
  redis.pcall('PUBLISH', ARGV[2], '')
end
return {1}
)lua",
    /*keys=*/2};

constexpr RedisScript kInspectScript = {
    "cbc7605622890a7df7f59cb1bcf8e4aee30e7de2",
    R"lua(#!lua flags=no-writes
local holder = redis.call('GET', KEYS[1])
if not holder then return {0} end
local fence = redis.call('HMGET', KEYS[2], 'token', 'generation', 'owner', 'lease')
if fence[4] ~= holder then return {1} end
return {1, fence[1], fence[2], fence[3]}
)lua",
    /*keys=*/2};

}  // namespace

const RedisScript& AcquireScript() { return kAcquireScript; }
const RedisScript& RenewScript() { return kRenewScript; }
const RedisScript& ReleaseScript() { return kReleaseScript; }
const RedisScript& InspectScript() { return kInspectScript; }

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet
