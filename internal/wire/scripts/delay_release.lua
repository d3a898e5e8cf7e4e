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
if KEYS[5] then end_entry(note) end
if result == 1 and state == 'closed' and raised == 0 then return 1 end -- nothing to report
return report(result, delay())
