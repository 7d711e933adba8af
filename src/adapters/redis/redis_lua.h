// SPDX-License-Identifier: Apache-2.0
//
// The pieces of Lua that several scripts share. redis_scripts.h names the keys
// and the arguments.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_LUA_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_LUA_H_

#include <array>
#include <cstddef>
#include <string_view>

#include "absl/time/time.h"
#include "src/adapters/redis/assumptions.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Joins string literals at compile time.
template <size_t... Sizes>
class LuaText {
 public:
  constexpr explicit LuaText(const char (&... pieces)[Sizes]) {
    size_t size = 0;
    for (const std::string_view piece : {std::string_view(pieces)...}) {
      for (const char byte : piece) bytes_[size++] = byte;
    }
  }

  constexpr std::string_view view() const {
    return {bytes_.data(), bytes_.size()};
  }

 private:
  std::array<char, (... + (Sizes - 1))> bytes_ = {};
};

// Sets `time`, `micros` to the same time as text, and `ms` to it as a number.
inline constexpr char kLuaNow[] = R"lua(
local time = redis.call('TIME')
local micros = time[1] .. (#time[2] == 6 and time[2] or ('00000' .. time[2]):sub(-6))
local ms = micros:sub(1, -4) + 0
)lua";

// Sets `holder` to the lease id, or to false if the lock is free.
//
// In the plain layout, a key of another type is a foreign lock, such as
// Redisson's hash. `holder` is then a table, which equals no id.
//
// If Redis has evicted the lease's key, the fence still has the lease, and
// `kept` is set to its remaining ms. A fence with an expiry is that of a
// released lease, whatever its `ends`.
inline constexpr char kLuaHolder[] = R"lua(
local holder, kept = redis.pcall('GET', KEYS[1]), nil
if not holder then
  if redis.call('PTTL', KEYS[2]) == -1 then
    local last, now = redis.call('HMGET', KEYS[2], 'lease', 'ends'), redis.call('TIME')
    local left = (tonumber(last[2]) or 0) - now[1] * 1000 - math.floor(now[2] / 1000)
    if left > 0 then holder, kept = last[1], left end
  end
elseif type(holder) == 'table' then
  local plain = KEYS[2]:sub(-#KEYS[1]) == KEYS[1]
  if not (plain and holder.err:find('WRONGTYPE')) then return holder end
end
)lua";

// Defines a test of whether a fence has a lease that has not ended.
inline constexpr char kLuaHasLease[] = R"lua(
local function has_lease(key)
  return redis.call('PTTL', key) == -1 and
         (tonumber(redis.call('HMGET', key, 'ends')[1]) or 0) > ms
end
)lua";

// Sets `life` to the ms for which the caller's lease must last from now: the
// requested ttl, or the rest of the lease if that is longer.
inline constexpr char kLuaLife[] = R"lua(
local life, left = ARGV[2], kept or holder and redis.call('PTTL', KEYS[1])
if left and left > tonumber(life) then life = string.format('%.0f', left) end
)lua";

// Finds the server's latest takeover; see RedisTakeover. The high-water mark is
// the script's last key.
//
// Sets `since` to the time of the takeover. Sets `cap` to the time at which the
// grace period ends early, or to nil if there is a sign of an earlier server. A
// server that has granted locks without noting its takeover needs no grace
// period any more. Sets `is_news` if kLuaNoteTakeover must store the result.
//
// The mark lists the last ten takeovers, so that a proxy that shows several
// servers in turn cannot begin one grace period after another.
static_assert(kWitnessesArriveWithin == absl::Seconds(3), "see WITNESSES");
inline constexpr char kLuaTakeover[] = R"lua(
local WITNESSES = 3000
local mark = redis.call('HMGET', KEYS[#KEYS], 'run', 'servers', 'since', 'cap')
local servers, since, cap = mark[2] or '', tonumber(mark[3]) or 0, tonumber(mark[4])
local is_news = not servers:find(ARGV[#ARGV - 3], 1, true)
if is_news then
  cap = nil
  if servers == '' and not mark[1] then cap = ms + WITNESSES end
  if servers == '' and mark[1] == ARGV[#ARGV] then cap = ms end
  since = math.max(since, ms - ARGV[#ARGV - 2])
  servers = (ARGV[#ARGV - 3] .. ' ' .. servers):sub(1, 410)
end
if cap and ARGV[#ARGV - 1] == '1' then cap, is_news = nil, true end
if since > ms then since, is_news = ms, true end
local function grace_left(length)
  return math.min(since + length, cap or math.huge) - ms
end
)lua";

inline constexpr char kLuaNoteTakeover[] = R"lua(
if is_news then
  redis.call('HSET', KEYS[#KEYS], 'servers', servers, 'since', since, 'cap', cap or '')
end
)lua";

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_LUA_H_
