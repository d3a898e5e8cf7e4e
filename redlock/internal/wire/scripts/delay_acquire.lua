end
-- A delay refuses an acquisition as a holder does.
local left, _, held = delay()
if left > 0 then return report(left) end
local result = plain()
if not held and type(result) == 'string' then
  if fenced then count = counter() end
  if KEYS[3] then
    timer, last_ttl = ARGV[1], ARGV[2]
    redis.call('SET', KEYS[4], timer, 'PX', KEEP + ARGV[2] - 1) -- it must not outlast the lease, which was set earlier
    store('open')
  end
end
return report(result)
