-- Reads the history. The keys are those of state.lua.
--   ARGV[1] unused  ARGV[2] the time in ms  ARGV[3] KEEP of delay.lua
-- Returns the counter, and the entries.
local count = KEYS[2] ~= KEYS[1] and redis.call('GET', KEYS[2]) or '0'
local entries = redis.call('LRANGE', KEYS[5], 0, -1)
if not redis.call('GET', KEYS[1]) then entries[1] = abandoned(tonumber(ARGV[2]), tonumber(ARGV[3]), count) or entries[1] end
table.insert(entries, 1, count)
return entries
