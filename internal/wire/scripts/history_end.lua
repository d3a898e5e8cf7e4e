-- Stores the entry of a term with its end. Without a reason, the acquisition has failed.
local function end_entry(entry)
  local id, _, _, _, reason = entry_at(0)
  local own, _, _, _, why_ended = string.match(entry, ENTRY)
  if id == own and why_ended == '' then
    redis.pcall('LTRIM', KEYS[5], 1, -1)
  elseif id == own and reason == '' then
    redis.pcall('LSET', KEYS[5], 0, entry)
  elseif not id and why_ended ~= '' then -- the term has outlived its history
    redis.pcall('LPUSH', KEYS[5], entry)
    redis.pcall('LTRIM', KEYS[5], 0, 99)
    redis.pcall('PEXPIRE', KEYS[5], '2592000000')
  end
end

