-- The two ways to grant a lease. Both return a string if they grant it, the TTL as a number if another token has it, or an error.
-- held is the value of the lease. If this token has it already, they return the same as before. They need lease.lua and counter.lua.

-- Reports whether it has created the lease. It can exist by now on a server that does not isolate scripts.
local function create_lease(token, ttl, fence, metadata)
  return redis.call('SET', KEYS[1], token .. ':' .. fence .. ':' .. metadata, 'NX', 'PX', ttl)
end

-- Grants the lease with the next fencing token above floor. Returns that token; '0' without fencing.
local function grant(held, token, ttl, metadata, floor)
  if has_token(held, token) then
    redis.call('SET', KEYS[1], held, 'KEEPTTL') -- WAIT proves nothing without a write
    return fence_of(held)
  end
  if held then return redis.call('PTTL', KEYS[1]) end

  local fence = '0'
  if has_counter() then
    local last, err = last_fence(floor)
    if err then return err end
    if last ~= redis.call('GET', KEYS[2]) then redis.call('SET', KEYS[2], last) end
    redis.call('INCR', KEYS[2])
    fence = redis.call('GET', KEYS[2])
  end
  if not create_lease(token, ttl, fence, metadata) then return redis.call('PTTL', KEYS[1]) end
  return fence
end

-- Grants the lease, and stores proposal, which is floor + 1, as its fencing token unless the counter is higher than floor. Returns
-- the number that the fencing token must exceed: floor if the proposal is stored, a higher one if not.
local function propose(held, token, ttl, metadata, floor, proposal)
  if held and not has_token(held, token) then return redis.call('PTTL', KEYS[1]) end
  if held then redis.call('SET', KEYS[1], held, 'KEEPTTL') end -- WAIT proves nothing without a write
  if held and fence_of(held) == proposal then return floor end
  local last, err = last_fence(floor)
  if err or held then return err or last end

  local fence = ''
  if last == floor then
    fence = proposal
    redis.call('SET', KEYS[2], fence)
  end
  if not create_lease(token, ttl, fence, metadata) then return redis.call('PTTL', KEYS[1]) end
  return last
end

