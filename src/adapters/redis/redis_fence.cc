// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/redis/redis_fence.h"

#include <string_view>

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

// Numbers are compared in two halves, because Lua's numbers are exact only up
// to 2^53 and string comparison depends on the server's locale.
constexpr std::string_view kFence = R"lua(
local function trivet_admit(key, generation, token)
  local function parts(number)
    if type(number) ~= 'string' or #number > 20 then return nil end
    if number ~= '0' and not string.find(number, '^[1-9]%d*$') then
      return nil
    end
    local digits = string.rep('0', 20 - #number) .. number
    return tonumber(string.sub(digits, 1, 10)),
           tonumber(string.sub(digits, 11))
  end
  local function is_less(a, b)
    local a1, a2 = parts(a)
    local b1, b2 = parts(b)
    return a1 < b1 or (a1 == b1 and a2 < b2)
  end
  local function is_sound(number)
    return parts(number) and not is_less('18446744073709551615', number)
  end
  if not is_sound(generation) or not is_sound(token) or token == '0' then
    return redis.error_reply('INVALID this is no fencing token')
  end
  local highest = redis.call('HMGET', key, 'generation', 'token')
  if highest[1] or highest[2] then
    if not is_sound(highest[1]) or not is_sound(highest[2]) then
      return redis.error_reply('DAMAGED the fence holds no fencing token')
    end
    if highest[1] ~= generation then
      return redis.error_reply('GENERATION the fence is of generation ' ..
                               highest[1] .. ', the token of ' .. generation)
    end
    if is_less(token, highest[2]) then
      return redis.error_reply('STALE token ' .. token .. ', after ' ..
                               highest[2])
    end
  end
  redis.call('HSET', key, 'generation', generation)
  redis.call('HSET', key, 'token', token)
  return nil
end
)lua";

}  // namespace

std::string_view RedisFenceLua() { return kFence; }

TRIVET_NAMESPACE_END
}  // namespace trivet
