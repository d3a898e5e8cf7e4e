end
-- The token of the term, or the nonce of a delay, stops the timer, even if the lease has vanished.
local result = plain()
if timer and string.sub(timer, 1, 40) == ARGV[1] then
  redis.call('DEL', KEYS[4])
  if successor then redis.call('SET', KEYS[4], 'for:' .. successor, 'PX', math.ceil(last_ttl * 0.3)) end
  timer = nil
  store('closed')
  if result == 0 and ARGV[2] ~= '' then redis.pcall('PUBLISH', ARGV[2], '') end
end
if KEYS[5] then -- the note is the entry with its end; without a reason, the acquisition has failed
  local id, _, _, _, reason = entry_at(0)
  local own, _, _, _, why_ended = string.match(note, ENTRY)
  if id == own and why_ended == '' then
    redis.pcall('LTRIM', KEYS[5], 1, -1)
  elseif id == own and reason == '' then
    redis.pcall('LSET', KEYS[5], 0, note)
  elseif not id and why_ended ~= '' then -- the term has outlived its history
    redis.pcall('LPUSH', KEYS[5], note)
    redis.pcall('LTRIM', KEYS[5], 0, 99)
    redis.pcall('PEXPIRE', KEYS[5], '2592000000')
  end
end
if result == 1 and state == 'closed' and raised == 0 then return 1 end -- nothing to report
return report(result, delay())
