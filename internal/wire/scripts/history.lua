-- Reads the history. The keys are those of lib/node.lua.
-- Returns the counter, and the entries.
local now = ARGV[1]

local counter = has_counter() and redis.call('GET', KEYS[2]) or '0'
local entries = redis.call('LRANGE', KEYS[5], 0, -1)
if not redis.call('GET', KEYS[1]) then entries[1] = abandoned_entry(now, counter) or entries[1] end
table.insert(entries, 1, counter)
return entries
