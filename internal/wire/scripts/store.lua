-- Stores a value beside a lease if the lease has this token, as 'fence.revision:value'. A ttl of 0 keeps that of the key.
--   KEYS[1] the lease   KEYS[2] the value's key
-- Returns 1 if this revision or a later one is stored; 0 if the lease does not have this token.
local token, fence, revision, value, ttl = unpack(ARGV)

local held, refusal = own_lease(token)
if not held then return refusal end
local stored = redis.pcall('GET', KEYS[2])
if type(stored) == 'table' then -- not WRONGTYPE, which the caller would take for a lease that was overwritten
  return redis.error_reply("BADKEY '" .. KEYS[2] .. "' holds another type than a string: store the value at another key")
end
local stored_fence, stored_revision = string.match(stored or '', '^(%d+)%.(%d+):')
if stored_fence == fence and tonumber(stored_revision) > tonumber(revision) then return 1 end
redis.call('SET', KEYS[2], fence .. '.' .. revision .. ':' .. value, 'KEEPTTL')
if ttl ~= '0' then redis.call('PEXPIRE', KEYS[2], ttl) end
return 1
