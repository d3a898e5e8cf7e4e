-- The history, KEYS[5]: a list of 'id:start:epoch:end:reason:identity', the latest term first. Times are in ms, by the clocks of
-- the callers. No script fails because of it.
local ENTRY = '^(%x+):(%d+):(%d+):(%d+):([%a ]*):(.*)$'

local function entry_at(index)
  local entry = redis.pcall('LINDEX', KEYS[5], index)
  if type(entry) == 'string' then return string.match(entry, ENTRY) end
end

-- Returns the latest entry with an end, if its holder has written none. Nobody has the lease.
local function abandoned(now, keep, count)
  local id, start, epoch, _, reason, identity = entry_at(0)
  if reason ~= '' then return end
  local left = redis.call('PTTL', KEYS[4]) - keep
  reason = 'gone'
  if left <= 0 and #(redis.call('GET', KEYS[4]) or '') == 40 then reason, now = 'expired', now + left end
  return table.concat({id, start, epoch == '0' and count or epoch, string.format('%.0f', now), reason, identity}, ':')
end

