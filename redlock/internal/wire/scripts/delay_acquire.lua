end
-- A delay refuses an acquisition as a holder does, and so does a reservation for somebody else. The note is the entry of the term.
-- The argument before it is the TTL of the timer.
local left, value, held = delay()
if left > 0 then return report(left, left, value) end
local id, now, identity, _
if note ~= '' then id, now, _, _, _, identity = string.match(note, ENTRY) end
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
  local length = redis.pcall('LPUSH', KEYS[5], id .. ':' .. now .. ':' .. (count == before and '0' or count) .. ':0::' .. identity)
  if type(length) == 'number' then
    local keep = math.min(length, 100)
    while keep > 1 do
      local _, _, _, ended = entry_at(keep - 1)
      if not ended or ended == '0' or now - ended < KEEP then break end
      keep = keep - 1
    end
    if keep < length then redis.pcall('LTRIM', KEYS[5], 0, keep - 1) end
    redis.pcall('PEXPIRE', KEYS[5], '2592000000')
  end
end
if KEYS[3] then
  timer, last_ttl = ARGV[1], ARGV[2]
  redis.call('SET', KEYS[4], timer, 'PX', ARGV[n - 8])
  store('open')
end
return report(result, 0, '')
