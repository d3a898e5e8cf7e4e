-- Raises a counter to floor if it is lower, whoever has the lease.
--   KEYS[1] the counter
-- Returns its value as a string, or the error BADCOUNTER if the key holds anything else.
local floor = ARGV[1]

local reply = redis.pcall('GET', KEYS[1])
if type(reply) == 'table' and string.find(reply.err, 'WRONGTYPE') then reply = 'no string' end
local counter, err = parse_counter(reply, KEYS[1])
if err then return err end
if not less(counter, floor) then return counter end
redis.call('SET', KEYS[1], floor)
return floor
