-- Raises a counter to floor if it is lower, whoever has the lease.
--   KEYS[1] the counter
-- Returns its value as a string, or the error BADCOUNTER if the key holds anything else.
local floor = ARGV[1]

local counter, err = parse_counter(redis.pcall('GET', KEYS[1]), KEYS[1])
if err then return blame_counter(err) end
if not less(counter, floor) then return counter end
redis.call('SET', KEYS[1], floor)
return floor
