#!lua
local holder = redis.call('GET', KEYS[1])
if holder and holder ~= ARGV[1] then
  return {0, redis.call('PTTL', KEYS[1])}
end
local known = redis.call('GET', KEYS[3])
local generation = known or ARGV[4]
local fence = redis.call('HMGET', KEYS[2], 'token', 'run', 'generation', 'lease')
local token = fence[1]
local last = string.find(token or '0', '^%d+$') and tonumber(token or '0')
if not last or last > 9000000000000000 or not string.find(generation, '^%d+$') then
  return redis.error_reply('DAMAGED the fence holds no token')
end
local time = redis.call('TIME')
if not holder or fence[4] ~= ARGV[1] or fence[3] ~= generation then
  local now = time[1] * 1000000 + time[2]
  local next = last + 1
  if now > next then
    next = now
  elseif fence[2] ~= ARGV[5] then
    next = last + 4294967296
  end
  token = string.format('%.0f', next)
  if not known then redis.call('SET', KEYS[3], generation) end
  redis.call('HSET', KEYS[2], 'token', token, 'run', ARGV[5],
             'generation', generation, 'lease', ARGV[1], 'owner', ARGV[3])
end
if not holder then
  redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
elseif redis.call('PTTL', KEYS[1]) < tonumber(ARGV[2]) then
  redis.call('PEXPIRE', KEYS[1], ARGV[2])
end
return {1, token, generation}
