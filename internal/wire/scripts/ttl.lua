-- Returns the remaining TTL of a lease in ms; -2 if the lease is free, -1 if it does not expire.
--   KEYS[1] the lease
return redis.call('PTTL', KEYS[1])
