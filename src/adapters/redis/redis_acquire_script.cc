// SPDX-License-Identifier: Apache-2.0
//
// The script that grants a lock. Redis does not roll back a failed script, so
// the writes of a grant follow its checks. Each command, field or conversion of
// a number costs about a percent of a lock's time, hence the short cut.

#include "absl/time/time.h"
#include "src/adapters/redis/redis_keys.h"
#include "src/adapters/redis/redis_lua.h"
#include "src/adapters/redis/redis_scripts.h"
#include "src/store/reservation.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// The "#!lua" line makes Redis reject a script before it starts if the server
// is a replica or out of memory. The other scripts relax that with flags.
constexpr char kLuaBeginAcquire[] = R"lua(#!lua
local call, id, retention, run = redis.call, ARGV[1], ARGV[4], ARGV[#ARGV]
)lua";

// Visits the first two fences of a list of held fences (see DESIGN.md), and
// returns the new list. A fence leaves the list once its lease has ended. If
// its holder has not released it, the fence gets its retention here.
//
// These fences are not among the script's keys. A server that forbids such
// keys, or is moving their slot, therefore loses only this cleaning.
constexpr char kLuaSweep[] = R"lua(
local function sweep(list, ms)
  for _ = 1, 2 do
    local size, from = list:match('^(%d+):()')
    if not size then break end
    local entry = list:sub(1, from + size)
    local key = entry:sub(from, -2)
    list = list:sub(#entry + 1)
    if redis.pcall('PTTL', key) == -1 then
      local other = redis.call('HMGET', key, 'ends', 'expires')
      if (tonumber(other[1]) or 0) >= ms then
        list = list .. entry
      elseif other[2] then
        redis.call('PEXPIRE', key, ARGV[4])
      end
    end
  end
  return list
end
)lua";

// Records the grant of `token` in the high-water mark and in a new fence. The
// script has this text twice, because a Lua function would cost more.
//
// DEL clears the fence's expiry, because the documented ACL does not allow
// PERSIST. Only a fence with the field `expires` may ever get an expiry,
// because the format lets a client without a retention skip that DEL otherwise.
//
// The first grant of each second also sweeps a random list, so that a list is
// cleaned even if none of its locks is taken again.
static_assert(kRedisHeldLists == 1024, "see LISTS");
constexpr char kLuaRecord[] = R"lua(
local LISTS, list = 1024, high[4] or ''
if retention == '' or list:find(':' .. KEYS[2] .. ' ', 1, true) then
  call('HSET', KEYS[4], 'token', token)
else
  list = sweep(list, ms) .. #KEYS[2] .. ':' .. KEYS[2] .. ' '
  call('HSET', KEYS[4], 'token', token, ARGV[8], list)
end
call('DEL', KEYS[2])
if retention == '' then
  call('HSET', KEYS[2], 'token', token, 'generation', generation, 'lease', id,
       'owner', ARGV[3], 'ends', ms + life)
else
  call('HSET', KEYS[2], 'token', token, 'generation', generation, 'lease', id,
       'owner', ARGV[3], 'ends', ms + life, 'expires', '1')
  if high[1] and high[1] < time[1] then
    local field = ARGV[8] == 'held' and 'held' or 'held' .. time[2] % LISTS
    local other = call('HMGET', KEYS[4], field)[1]
    if other then call('HSET', KEYS[4], field, sweep(other, ms)) end
  end
end
)lua";

// The usual grant: the fence is missing or has an expiry, the grace period is
// over, and the clock is ahead of all tokens. Such a fence need not be read,
// because the high-water mark covers its token, and a release leaves a reserved
// fence without an expiry. Tokens are compared as text, because converting
// numbers is slow.
constexpr char kLuaBeginShortCut[] = R"lua(
local high = call('HMGET', KEYS[4], 'token', 'servers', 'since', ARGV[8])
local is_grace_over = high[2] and high[2]:find(ARGV[9], 1, true) and high[3] + ARGV[7] <= ms
if is_grace_over and call('PTTL', KEYS[2]) ~= -1 then
  local token, life, last, generation = micros, ARGV[2], high[1], call('GET', KEYS[3])
  if last and #last == #token and last < token and generation and generation ~= '' and
     (generation .. last):find('^%d+$') and call('SET', KEYS[1], id, 'NX', 'PX', life) then
)lua";
constexpr char kLuaEndShortCut[] = R"lua(
    return {1, token, generation}
  end
end
)lua";

// DESIGN.md has the rules of a reservation. An empty field stands for a missing
// one, because the documented ACL does not allow HDEL. `turn` is the
// reservation that a grant must keep.
static_assert(kReserveAfter == absl::Milliseconds(250), "see RESERVE_AFTER");
static_assert(kReservationLasts == absl::Milliseconds(250), "see LASTS");
constexpr char kLuaRefuseHeld[] = R"lua(
local RESERVE_AFTER, LASTS = 250, 250
local fence = call('HMGET', KEYS[2], 'token', 'next')
local is_try, mine = ARGV[5] == 'try', fence[2] == id
local waited = is_try and 0 or tonumber(ARGV[5])
local behind, turn, lapses
if fence[2] and fence[2] ~= '' then
  turn = call('HMGET', KEYS[2], 'next_since', 'next_until')
  lapses = tonumber(turn[2])
  local lapsed = lapses and (lapses <= ms or lapses > ms + LASTS)
  behind = waited and not mine and not lapsed and
           (waited < RESERVE_AFTER or (tonumber(turn[1]) or 0) <= ms - waited)
  if waited and lapsed then turn = nil end
end
if holder and holder ~= id then
  local reserves = waited and waited >= RESERVE_AFTER and fence[1] and not behind
  if reserves and (lapses or not mine) then
    call('HSET', KEYS[2], 'next', id, 'next_since', ms - waited, 'next_until', '')
  elseif ARGV[6] == '1' and fence[1] then
    call('HSET', KEYS[2], 'token', fence[1])
  end
  return {0, kept or call('PTTL', KEYS[1]), reserves and 1 or 0}
end
)lua";

// The takeover needs a closer look only if it is new or recent.
constexpr char kLuaBeginGrace[] = "if not is_grace_over then";
constexpr char kLuaEndGrace[] = R"lua(
  local grace = grace_left(ARGV[7])
  if grace > 0 and not holder then return {0, grace, cap and 4 or 3} end
end
)lua";

constexpr char kLuaRefuseReserved[] = R"lua(
if behind and not holder then
  if not is_try then
    if not lapses then call('HSET', KEYS[2], 'next_until', ms + LASTS) end
    return {0, lapses and lapses - ms or LASTS, waited < RESERVE_AFTER and 2 or 0}
  end
  if lapses then return {0, lapses - ms, 0} end
  turn = nil
end
if mine then turn = nil end
)lua";

// A holder that repeats its request keeps its token. If its fence is missing or
// has an old generation, the lease gets a new token instead. The change tells
// the holder that the old token is no longer safe.
constexpr char kLuaRepeatGrant[] = R"lua(
local known = call('GET', KEYS[3])
if holder then
  local last = call('HMGET', KEYS[2], 'lease', 'generation')
  if last[1] == id and known and last[2] == known then
    call('HSET', KEYS[2], 'ends', ms + life)
    call('SET', KEYS[1], id, 'PX', life)
    return {1, fence[1], known}
  end
end
)lua";

// A token is the server's time in microseconds, or the last token + 1 if that
// is larger. A plain counter would repeat tokens, because a server may forget
// its last grants when it restarts or becomes the master again. If the clock is
// behind after a restart, the token jumps by 2^32. Lua's numbers are exact up
// to 2^53, which lasts until the year 2255.
//
// A fence that expires leaves its token in the high-water mark, and every new
// token is above that mark too.
//
// The first generation can be a constant, because tokens follow the clock and
// so stay comparable after a loss of data.
constexpr char kLuaChooseToken[] = R"lua(
local generation, now = known or '1', tonumber(micros)
local function after(key)
  local grant = call('HMGET', key, 'token', 'run')
  if not grant[1] then return now end
  local last = grant[1]:find('^%d+$') and tonumber(grant[1])
  if not last or last > 9000000000000000 then return nil end
  if now > last + 1 then return now end
  return last + (grant[2] == run and 1 or 4294967296)
end
local after_fence, after_mark = after(KEYS[2]), after(KEYS[4])
if not after_fence or not after_mark or not generation:find('^%d+$') then
  return redis.error_reply('DAMAGED the fence holds no token')
end
local token = string.format('%.0f', math.max(after_fence, after_mark))
if not known then call('SET', KEYS[3], generation) end
)lua";

// The short cut does not write `run`. That can only make a later token jump
// although the server has not restarted.
constexpr char kLuaGrant[] = R"lua(
call('HSET', KEYS[2], 'run', run)
if turn then
  call('HSET', KEYS[2], 'next', fence[2], 'next_since', turn[1] or '', 'next_until', turn[2] or '')
end
call('HSET', KEYS[4], 'run', run)
call('SET', KEYS[1], id, 'PX', life)
return {1, token, generation}
)lua";

constexpr LuaText kAcquireText(kLuaBeginAcquire, kLuaNow, kLuaSweep,
                               kLuaBeginShortCut, kLuaRecord, kLuaEndShortCut,
                               kLuaHolder, kLuaRefuseHeld, kLuaBeginGrace,
                               kLuaTakeover, kLuaNoteTakeover, kLuaEndGrace,
                               kLuaRefuseReserved, kLuaLife, kLuaRepeatGrant,
                               kLuaChooseToken, kLuaRecord, kLuaGrant);
constexpr RedisScript kAcquireScript = {
    "1057ca1dbd0c3d08976a727c2f9447567c38fcdf", kAcquireText.view(),
    /*keys=*/4, /*has_parts=*/false, /*takes_takeover=*/true};

}  // namespace

const RedisScript& AcquireScript() { return kAcquireScript; }

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
