-- Raises the counter of a lease if the lease has this token.
--   KEYS[1] the lease   KEYS[2] the counter
-- Returns 1 if the next fencing token will exceed floor; 0 if the lease does not have this token.
local token, floor = unpack(ARGV)

local held, refusal = own_lease(token)
if not held then return refusal end
local last, err = last_fence(floor)
if err then return blame_counter(err) end
redis.call('SET', KEYS[2], last)
return 1
