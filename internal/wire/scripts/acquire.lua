-- Acquires a lease that carries a fencing token, metadata, or both. The reply is that of grant.
--   KEYS[1] the lease   KEYS[2] the counter, absent without fencing
local token, ttl, metadata, floor = unpack(ARGV)

local held, err = read_lease()
return err or grant(held, token, ttl, metadata, floor)
