-- Acquires a lease that carries a fencing token, metadata, or both.
--   KEYS[1] the lease   KEYS[2] the counter, absent or KEYS[1] without fencing
--   ARGV[1] token  ARGV[2] TTL in ms  ARGV[3] metadata  ARGV[4] the fencing token must exceed this
-- Returns the fencing token as a string ('0' without fencing), or, as a number, the TTL of the lease if another token has it.
-- If this token already has the lease, it returns the same as before.
local held = redis.pcall('GET', KEYS[1])
if type(held) == 'table' then return held end
if held then
  if string.sub(held, 1, 40) ~= ARGV[1] then return redis.call('PTTL', KEYS[1]) end
  redis.call('SET', KEYS[1], held, 'KEEPTTL') -- WAIT proves nothing without a write
  return string.match(held, '^%x+[:!](%d+)')
end

local fence = '0'
if KEYS[2] and KEYS[2] ~= KEYS[1] then
  local last = base(ARGV[4])
  if type(last) == 'table' then return last end
  if last ~= redis.call('GET', KEYS[2]) then redis.call('SET', KEYS[2], last) end
  redis.call('INCR', KEYS[2])
  fence = redis.call('GET', KEYS[2])
end
if not redis.call('SET', KEYS[1], ARGV[1] .. ':' .. fence .. ':' .. ARGV[3], 'NX', 'PX', ARGV[2]) then
  return redis.call('PTTL', KEYS[1]) -- on a server that does not isolate scripts
end
return fence
