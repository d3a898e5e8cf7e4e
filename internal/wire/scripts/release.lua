-- Releases a lease if it has this token, and publishes that.
--   KEYS[1] the lease   ARGV[1] token  ARGV[2] release channel, '' for none
-- Returns 1 if it was released, 0 if the lease does not have this token.
local held = redis.pcall('GET', KEYS[1])
if type(held) == 'table' then return held end
if not held or string.sub(held, 1, 40) ~= ARGV[1] then return 0 end
redis.call('DEL', KEYS[1])
if ARGV[2] ~= '' then redis.pcall('PUBLISH', ARGV[2], '') end -- no error if the user has no rights on channels
return 1
