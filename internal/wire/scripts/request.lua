-- Marks a lease so that the answer to the next renewal asks its holder to release it.
--   KEYS[1] the lease   ARGV[1] token of the holder
--   To name a successor: KEYS[2] the record of state.lua  ARGV[2] its identity
-- Returns 1 if the lease is marked; 0 if it does not have this token, or is the bare token.
local held = redis.pcall('GET', KEYS[1])
if type(held) == 'table' then return held end
if not held or string.sub(held, 1, 40) ~= ARGV[1] then return 0 end
local record = KEYS[2] and string.match(redis.call('GET', KEYS[2]) or '', '^open:%d+:%d+:%w*')
if record then redis.call('SET', KEYS[2], record .. ':for:' .. ARGV[2]) end
local mark = string.sub(held, 41, 41)
if mark == '!' then return 1 end
if mark ~= ':' then return 0 end
redis.call('SET', KEYS[1], ARGV[1] .. '!' .. string.sub(held, 42), 'KEEPTTL')
return 1
