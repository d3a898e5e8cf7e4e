-- A shortcut for handovers: on an idle server, the rest of the script takes long even if no rule applies. It must do the same.
if usual and fenced then
  local held = redis.pcall('GET', KEYS[1])
  if type(held) == 'string' and timer ~= ARGV[1] and timer == string.sub(held, 1, 40) then
    return {redis.call('PTTL', KEYS[1]), count, ttl, run}
  end
  if not held and not timer and #count < 19 and not less(count, ARGV[4]) then
    redis.call('INCR', KEYS[2])
    count = redis.call('GET', KEYS[2])
    if redis.call('SET', KEYS[1], ARGV[1] .. ':' .. count .. ':' .. ARGV[3], 'NX', 'PX', ARGV[2]) then
      if KEYS[5] then begin_entry(note, count) end
      redis.call('SET', KEYS[4], ARGV[1], 'PX', ARGV[n - 4])
      record = 'open:' .. count .. ':' .. ARGV[2] .. ':' .. run
      redis.call('SET', KEYS[3], record)
      return record -- it has the whole report, and a string is sent faster than a list
    end
  end
end

