-- Releases a lease if it has this token, and publishes that unless the channel is ''.
--   KEYS[1] the lease
-- Returns 1 if it was released, 0 if the lease does not have this token.
local token, channel = unpack(ARGV)

return release(token, channel)
