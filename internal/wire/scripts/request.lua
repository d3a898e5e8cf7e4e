-- Marks a lease so that the answer to the next renewal asks its holder to release it.
--   KEYS[1] the lease   KEYS[2] the record of its lock delay, absent without a successor
-- Returns 1 if the lease is marked; 0 if it does not have this token, or is the token alone.
local token, successor = unpack(ARGV)

local held, refusal = own_lease(token)
if not held then return refusal end
local record = KEYS[2] and string.match(redis.call('GET', KEYS[2]) or '', '^open:%d+:%d+:%w*')
if record then redis.call('SET', KEYS[2], record .. ':for:' .. successor) end
if mark_of(held) == '!' then return 1 end
if mark_of(held) ~= ':' then return 0 end
redis.call('SET', KEYS[1], token .. '!' .. string.sub(held, TOKEN_LENGTH + 2), 'KEEPTTL')
return 1
