-- The beginning of every script with a counter, KEYS[2]. It names KEYS[2] in each call because some servers check that.
-- Counters are compared as strings, because Lua's numbers are exact only up to 2^53.
local function less(a, b)
  if #a ~= #b then return #a < #b end
  return a < b
end

-- Returns the value of the counter, or an error.
local function counter()
  local last = redis.pcall('GET', KEYS[2])
  if type(last) == 'table' then return last end
  if last and last ~= '0' and not string.match(last, '^[1-9]%d*$') then
    -- The value is not quoted: it may be that of a lease, with its token.
    return redis.error_reply("BADCOUNTER the value of the counter '" .. KEYS[2] ..
      "' is not a whole number; if it is not the key of a lease, set it to the highest token ever issued")
  end
  return last or '0'
end

-- Returns the number that the next fencing token must exceed: the counter or floor, whichever is higher. Or an error.
local function base(floor)
  local last = counter()
  if type(last) == 'table' then return last end
  if less(last, floor) then last = floor end
  if not less(last, '9223372036854775807') then
    return redis.error_reply("BADCOUNTER the token after " .. string.sub(last, 1, 40) ..
      " does not fit the counter '" .. KEYS[2] .. "'; the highest is 9223372036854775807")
  end
  return last
end
