-- Takes a free lease and releases it in one step, which no contender can observe. A server that cannot write refuses the SET even
-- if the lease is held. The TTL removes the key if the user may not.
--   KEYS[1] the lease   KEYS[2] the counter, if any
-- Returns 1, or the error that an acquisition would meet.
local last, err
if KEYS[2] then last, err = last_fence('0') end
if err then return err end
if redis.call('SET', KEYS[1], '0', 'NX', 'PX', 1) then
  if KEYS[2] then redis.call('INCR', KEYS[1]) end
  redis.call('PEXPIRE', KEYS[1], 1)
  redis.call('DEL', KEYS[1])
elseif last and last ~= '0' then
  redis.call('SET', KEYS[2], last) -- a write, for the replicas to confirm
end
redis.call('GET', KEYS[1])
redis.call('PTTL', KEYS[1])
return 1
