-- Stores a value beside a lease if the lease has this token, as 'fence.revision:value'.
--   KEYS[1] the lease   KEYS[2] the value's key
--   ARGV[1] token  ARGV[2] fencing token  ARGV[3] revision  ARGV[4] value  ARGV[5] TTL in ms, 0 to keep it
-- Returns 1 if this revision or a later one is stored; 0 if the lease does not have this token.
local held = redis.pcall('GET', KEYS[1])
if type(held) == 'table' then return held end
if not held or string.sub(held, 1, 40) ~= ARGV[1] then return 0 end
local fence, revision = string.match(redis.call('GET', KEYS[2]) or '', '^(%d+)%.(%d+):')
if fence == ARGV[2] and tonumber(revision) > tonumber(ARGV[3]) then return 1 end
redis.call('SET', KEYS[2], ARGV[2] .. '.' .. ARGV[3] .. ':' .. ARGV[4], 'KEEPTTL')
if ARGV[5] ~= '0' then redis.call('PEXPIRE', KEYS[2], ARGV[5]) end
return 1
