-- Acquires a lease with a fencing token on which a majority of the nodes has to agree. Each node proposes the successor of ARGV[4].
-- If a majority stores it, it is agreed. Otherwise agree.lua stores a higher one, in a second round.
--   KEYS[1] the lease   KEYS[2] the counter
--   ARGV[1] token  ARGV[2] TTL in ms  ARGV[3] metadata  ARGV[4] the fencing token must exceed this  ARGV[5] its successor
-- Returns, as a string, the number that the fencing token must exceed: ARGV[4] if its successor is stored, a higher one if not.
-- Returns, as a number, the TTL of the lease if another token has it. If this token already has the lease, the answer is the same.
local held = redis.pcall('GET', KEYS[1])
if type(held) == 'table' then return held end
if held and string.sub(held, 1, 40) ~= ARGV[1] then return redis.call('PTTL', KEYS[1]) end
if held then redis.call('SET', KEYS[1], held, 'KEEPTTL') end -- WAIT proves nothing without a write
if held and string.match(held, '^%x+[:!](%d*)') == ARGV[5] then return ARGV[4] end
local last = base(ARGV[4])
if type(last) == 'table' or held then return last end
local fence = ''
if last == ARGV[4] then
  fence = ARGV[5]
  redis.call('SET', KEYS[2], fence)
end
if not redis.call('SET', KEYS[1], ARGV[1] .. ':' .. fence .. ':' .. ARGV[3], 'NX', 'PX', ARGV[2]) then
  return redis.call('PTTL', KEYS[1]) -- on a server that does not isolate scripts
end
return last
