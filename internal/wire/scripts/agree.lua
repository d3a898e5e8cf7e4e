-- Stores the fencing token of a lease, in the lease and in the counter. This is the second round; the first is propose.lua.
--   KEYS[1] the lease   KEYS[2] the counter   ARGV[1] token  ARGV[2] fencing token
-- Returns 1 if the fencing token is stored; 0 if the lease does not have this token, or if the counter is not lower. Then the
-- node granted the lease after the fencing token was chosen, and another holder may have had the same one.
local held = redis.pcall('GET', KEYS[1])
if type(held) == 'table' then return held end
if not held or string.sub(held, 1, 40) ~= ARGV[1] then return 0 end
local last = counter()
if type(last) == 'table' then return last end
local fence = string.match(held, '^%x+[:!](%d*)')
if fence == ARGV[2] then redis.call('SET', KEYS[1], held, 'KEEPTTL') end -- WAIT proves nothing without a write
if not less(last, ARGV[2]) then return fence == ARGV[2] and 1 or 0 end
redis.call('SET', KEYS[2], ARGV[2])
if fence ~= ARGV[2] then
  redis.call('SET', KEYS[1], string.sub(held, 1, 41) .. ARGV[2] .. string.sub(held, 42 + #fence), 'KEEPTTL')
end
return 1
