-- The timer of a lock delay, which needs lease.lua. It has one of three values:
--   'token'             a term; it runs until only KEEP is left of its TTL
--   'nonce::delay why'  a delay; it runs in the same way
--   'for:successor'     a reservation; it ends with its TTL

-- 30 days in ms: how long the timer and the history outlive a term. So a timer that has run out differs from one that is lost.
local KEEP = 2592000000

local function is_delay(value)
  return value and string.find(value, '^::delay %a+$', TOKEN_LENGTH + 1)
end

-- Returns the successor if the timer is a reservation.
local function reserved_for(timer)
  return type(timer) == 'string' and string.match(timer, '^for:(.*)')
end

