-- Replaces the metadata of a lease if it has this token, and publishes that. Token, fencing token and TTL stay.
--   KEYS[1] the lease   ARGV[1] token  ARGV[2] fencing token, 0 without fencing
--   ARGV[3] revision of the metadata  ARGV[4] metadata  ARGV[5] channel
-- Returns 1 if this revision or a later one is stored; 0 if the lease does not have this token.
local held = redis.pcall('GET', KEYS[1])
if type(held) == 'table' then return held end
if not held or string.sub(held, 1, 40) ~= ARGV[1] then return 0 end
local revision = string.match(held, '^%x+[:!]%d*%.(%d+):')
if revision and tonumber(revision) >= tonumber(ARGV[3]) then return 1 end
local mark = string.sub(held, 41, 41) == '!' and '!' or ':'
redis.call('SET', KEYS[1], ARGV[1] .. mark .. ARGV[2] .. '.' .. ARGV[3] .. ':' .. ARGV[4], 'KEEPTTL')
redis.pcall('PUBLISH', ARGV[5], 'metadata')
return 1
