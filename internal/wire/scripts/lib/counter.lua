-- The counter of fencing tokens, KEYS[2]. Counters are strings, because Lua's numbers are exact only up to 2^53.
local MAX_COUNTER = '9223372036854775807'

local function less(a, b)
  if #a ~= #b then return #a < #b end
  return a < b
end

-- Without fencing, KEYS[2] is absent or repeats KEYS[1].
local function has_counter()
  return KEYS[2] and KEYS[2] ~= KEYS[1]
end

-- Returns the counter in the reply to a GET of key; or nil and an error.
local function parse_counter(reply, key)
  if type(reply) == 'table' then return nil, reply end
  if reply and reply ~= '0' and not string.match(reply, '^[1-9]%d*$') then
    -- The value is not quoted: it may be that of a lease, with its token.
    return nil, redis.error_reply("BADCOUNTER the value of the counter '" .. key ..
      "' is not a whole number; if it is not the key of a lease, set it to the highest token ever issued")
  end
  return reply or '0'
end

-- Returns err with the code BADCOUNTER instead of WRONGTYPE, which a caller would take for a lease that was overwritten.
local function blame_counter(err)
  return {err = (string.gsub(err.err, '^WRONGTYPE', 'BADCOUNTER'))}
end

local function read_counter()
  return parse_counter(redis.pcall('GET', KEYS[2]), KEYS[2])
end

-- Returns the number that the next fencing token must exceed: the counter or floor, whichever is higher. Or nil and an error.
local function last_fence(floor)
  local last, err = read_counter()
  if err then return nil, err end
  if less(last, floor) then last = floor end
  if not less(last, MAX_COUNTER) then
    return nil, redis.error_reply("BADCOUNTER the token after " .. string.sub(last, 1, 40) ..
      " does not fit the counter '" .. KEYS[2] .. "'; the highest is " .. MAX_COUNTER)
  end
  return last
end

