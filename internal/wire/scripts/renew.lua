-- Extends the TTL of a lease if it has this token.
--   KEYS[1] the lease   KEYS[2] the timer, absent without a lock delay
-- Returns 1 if the TTL was extended, 2 if it was and the release is requested, 0 if the lease does not have this token.
local token, ttl, timer_ttl = unpack(ARGV)

-- Rule: a renewal moves the timer along with the lease. A delay, or the timer of another term, keeps its value: it may wait for
-- somebody else as well. A reservation has served its purpose once the lease has a holder, and makes way for the term.
local function move_timer()
  if reserved_for(redis.pcall('GET', KEYS[2])) then redis.call('DEL', KEYS[2]) end
  if redis.call('PEXPIRE', KEYS[2], timer_ttl) == 0 then redis.pcall('SET', KEYS[2], token, 'PX', timer_ttl) end
end

local held, refusal = own_lease(token)
if not held then return refusal end
if KEYS[2] then move_timer() end
local extended = redis.call('PEXPIRE', KEYS[1], ttl)
if extended == 1 and mark_of(held) == '!' then return 2 end
return extended
