-- Adds the entry of a term to the history, and drops those that are too many or too old.
local function begin_entry(entry, epoch)
  local id, now, _, _, _, identity = string.match(entry, ENTRY)
  local length = redis.pcall('LPUSH', KEYS[5], id .. ':' .. now .. ':' .. epoch .. ':0::' .. identity)
  if type(length) ~= 'number' then return end
  local keep = math.min(length, 100)
  while keep > 1 do
    local _, _, _, ended = entry_at(keep - 1)
    if not ended or ended == '0' or now - ended < 2592000000 then break end
    keep = keep - 1
  end
  if keep < length then redis.pcall('LTRIM', KEYS[5], 0, keep - 1) end
  redis.pcall('PEXPIRE', KEYS[5], '2592000000')
end

