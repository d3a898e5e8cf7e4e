-- Acquires a lease with a fencing token on which a majority of the nodes has to agree. If a majority stores the proposal, it is
-- agreed. Otherwise agree.lua stores a higher one, in a second round. The reply is that of propose.
--   KEYS[1] the lease   KEYS[2] the counter
local token, ttl, metadata, floor, proposal = unpack(ARGV)

local held, err = read_lease()
return err or propose(held, token, ttl, metadata, floor, proposal)
