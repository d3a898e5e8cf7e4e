-- Extends the TTL of a lease if it has this token.
--   KEYS[1] the lease   ARGV[1] token  ARGV[2] TTL in ms
--   With a lock delay: KEYS[2] the timer of state.lua  ARGV[3] its TTL in ms
-- Returns 1 if the TTL was extended, 2 if it was and the release is requested, 0 if the lease does not have this token.
local held = redis.pcall('GET', KEYS[1])
if type(held) == 'table' then return held end
if not held or string.sub(held, 1, 40) ~= ARGV[1] then return 0 end
if ARGV[3] and redis.call('PEXPIRE', KEYS[2], ARGV[3]) == 0 then redis.pcall('SET', KEYS[2], ARGV[1], 'PX', ARGV[3]) end
local prolonged = redis.call('PEXPIRE', KEYS[1], ARGV[2])
if prolonged == 1 and string.sub(held, 41, 41) == '!' then return 2 end
return prolonged
