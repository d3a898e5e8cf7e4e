-- Replaces the metadata of a lease if it has this token, and publishes that. Token, fencing token and TTL stay.
--   KEYS[1] the lease
-- Returns 1 if this revision or a later one is stored; 0 if the lease does not have this token.
local token, fence, revision, metadata, channel = unpack(ARGV)

local held, refusal = own_lease(token)
if not held then return refusal end
local stored = string.match(held, '^%x+[:!]%d*%.(%d+):')
if stored and tonumber(stored) >= tonumber(revision) then return 1 end
local mark = mark_of(held) == '!' and '!' or ':'
redis.call('SET', KEYS[1], token .. mark .. fence .. '.' .. revision .. ':' .. metadata, 'KEEPTTL')
publish(channel, 'metadata')
return 1
