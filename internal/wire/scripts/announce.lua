-- Adds or updates the entry of a member in a group, and returns the entries of all members.
--   KEYS[1] the group: a hash of ID -> 'number:expiry:metadata', the expiry in ms by the server's clock
--   ARGV[1] ID  ARGV[2] number of the announcement, which grows  ARGV[3] TTL in ms  ARGV[4] metadata
--   ARGV[5] channel to publish to, '' for none
-- Returns for each member its ID, number, remaining TTL in ms, and metadata.
-- An announcement that arrives after a later one changes nothing.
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
  elseif id ~= ARGV[1] or tonumber(number) > tonumber(ARGV[2]) then
    late = late or id == ARGV[1]
    for _, value in ipairs({id, number, left, metadata}) do members[#members + 1] = value end
  end
end
if late then return members end

redis.call('HSET', KEYS[1], ARGV[1], ARGV[2] .. ':' .. string.format('%.0f', now + ARGV[3]) .. ':' .. ARGV[4])
if redis.call('PTTL', KEYS[1]) < tonumber(ARGV[3]) then redis.call('PEXPIRE', KEYS[1], ARGV[3]) end
if ARGV[5] ~= '' then redis.pcall('PUBLISH', ARGV[5], '') end -- no error if the user has no rights on channels
for _, value in ipairs({ARGV[1], ARGV[2], tonumber(ARGV[3]), ARGV[4]}) do members[#members + 1] = value end
return members
