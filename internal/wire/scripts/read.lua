-- Reads a lease. The reply is that of describe_lease.
--   KEYS[1] the lease
return describe_lease()
