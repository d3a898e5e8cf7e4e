-- Adds or updates the entry of a member in a group, and returns the entries of all members.
--   KEYS[1] the group: a hash of ID -> 'number:expiry:metadata', the expiry in ms by the server's clock
-- Returns for each member its ID, number, remaining TTL in ms, and metadata.
-- The number grows with each announcement, so one that arrives after a later one changes nothing.
local own_id, own_number, ttl, own_metadata, channel = unpack(ARGV)

local stored = redis.pcall('HGETALL', KEYS[1])
if stored.err then return stored end
local allowed, time = pcall(function() return redis.call('TIME') end)
if not allowed then
  return redis.error_reply('NOTIME groups and shards need TIME in a script: allow +time to this user, or use a server that permits it')
end
local now = time[1] * 1000 + math.floor(time[2] / 1000)

local members, late = {}, false
for i = 1, #stored, 2 do
  local id = stored[i]
  local number, expiry, metadata = string.match(stored[i + 1], '^(%d+):(%d+):(.*)$')
  local left = (tonumber(expiry) or 0) - now
  if left <= 0 then
    redis.call('HDEL', KEYS[1], id)
  elseif id ~= own_id or tonumber(number) > tonumber(own_number) then
    late = late or id == own_id
    for _, value in ipairs({id, number, left, metadata}) do members[#members + 1] = value end
  end
end
if late then return members end

redis.call('HSET', KEYS[1], own_id, own_number .. ':' .. string.format('%.0f', now + ttl) .. ':' .. own_metadata)
if redis.call('PTTL', KEYS[1]) < tonumber(ttl) then redis.call('PEXPIRE', KEYS[1], ttl) end
publish(channel, '')
for _, value in ipairs({own_id, own_number, tonumber(ttl), own_metadata}) do members[#members + 1] = value end
return members
