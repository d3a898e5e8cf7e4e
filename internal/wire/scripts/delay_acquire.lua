end
-- A delay refuses an acquisition as a holder does, and so does a reservation for somebody else. The note is the entry of the term.
-- The argument before it is the TTL of the timer.
local left, value, held = delay()
if left > 0 then return report(left, left, value) end
local now, identity, _
if note ~= '' then _, now, _, _, _, identity = string.match(note, ENTRY) end
if reserved and not held and string.sub((identity or '') .. '_', 1, #reserved + 1) ~= reserved .. '_' then
  return report(redis.call('PTTL', KEYS[4]), 0, '')
end
local result = plain()
if held or type(result) ~= 'string' then return report(result, 0, '') end

local before = count
if fenced then count = redis.call('GET', KEYS[2]) or '0' end
if KEYS[5] then
  local last = state ~= 'closed' and abandoned(tonumber(now), KEEP, before)
  if last then redis.pcall('LSET', KEYS[5], 0, last) end
  begin_entry(note, count == before and '0' or count)
end
if KEYS[3] then
  timer, last_ttl = ARGV[1], ARGV[2]
  redis.call('SET', KEYS[4], timer, 'PX', ARGV[n - 4])
  store('open')
end
return report(result, 0, '')
