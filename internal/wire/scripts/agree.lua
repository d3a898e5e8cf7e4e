-- Stores the fencing token of a lease, in the lease and in the counter. This is the second round; the first is propose.lua.
--   KEYS[1] the lease   KEYS[2] the counter   KEYS[3] the record, absent without a lock delay
-- Returns 1 if the fencing token is stored; 0 if the lease does not have this token, or if the counter is not lower. Then the
-- node granted the lease after the fencing token was chosen, and another holder may have had the same one.
local token, fence = unpack(ARGV)

-- Another counter of this lease continues from the record, also if this term never ends with a release.
local function raise_record()
  local head, counter, tail = string.match(tostring(redis.pcall('GET', KEYS[3])), '^(%a+:)(%d+)(:.*)')
  if counter and less(counter, fence) then redis.call('SET', KEYS[3], head .. fence .. tail) end
end

local held, refusal = own_lease(token)
if not held then return refusal end
local counter, err = read_counter()
if err then return err end

local stored = fence_of(held)
if stored == fence then redis.call('SET', KEYS[1], held, 'KEEPTTL') end -- WAIT proves nothing without a write
if not less(counter, fence) then return stored == fence and 1 or 0 end
redis.call('SET', KEYS[2], fence)
if KEYS[3] then raise_record() end
if stored ~= fence then
  local head, tail = string.sub(held, 1, TOKEN_LENGTH + 1), string.sub(held, TOKEN_LENGTH + 2 + #stored)
  redis.call('SET', KEYS[1], head .. fence .. tail, 'KEEPTTL')
end
return 1
