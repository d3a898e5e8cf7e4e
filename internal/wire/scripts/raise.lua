-- Raises the counter of a lease if the lease has this token.
--   KEYS[1] the lease   KEYS[2] the counter   ARGV[1] token  ARGV[2] the next fencing token must exceed this
-- Returns 1 if it will; 0 if the lease does not have this token.
local held = redis.pcall('GET', KEYS[1])
if type(held) == 'table' then return held end
if not held or string.sub(held, 1, 40) ~= ARGV[1] then return 0 end
local last = base(ARGV[2])
if type(last) == 'table' then return last end
redis.call('SET', KEYS[2], last)
return 1
