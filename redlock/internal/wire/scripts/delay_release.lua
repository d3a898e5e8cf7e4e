end
-- The token of the term, or the nonce of a delay, stops the timer, even if the lease has vanished.
local result = plain()
if timer and string.sub(timer, 1, 40) == ARGV[1] then
  redis.call('DEL', KEYS[4])
  timer = nil
  store('closed')
  if result == 0 and ARGV[2] ~= '' then redis.pcall('PUBLISH', ARGV[2], '') end
end
return report(result)
