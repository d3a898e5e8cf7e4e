-- A shortcut like usual_acquire.lua.
if usual and timer == ARGV[1] then
  local held = redis.pcall('GET', KEYS[1])
  if type(held) == 'string' and string.sub(held, 1, 40) == timer then
    redis.call('DEL', KEYS[1], KEYS[4])
    redis.call('SET', KEYS[3], 'closed:' .. count .. ':' .. ttl .. ':' .. run)
    if ARGV[2] ~= '' then redis.pcall('PUBLISH', ARGV[2], '') end
    if KEYS[5] then end_entry(note) end
    return 1
  end
end

