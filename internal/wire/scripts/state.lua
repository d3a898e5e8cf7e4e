-- Reads the state of a lease with a lock delay, for usual_*.lua and delay.lua.
--   KEYS[1] the lease   KEYS[2] the counter, or KEYS[1] without fencing
--   KEYS[3] the record of the last term, 'state:counter:ttl:run'; it has no TTL, so volatile-* does not evict it
--   KEYS[4] the timer: the token of the term, or 'nonce::why' of a delay; either ends when only KEEP is left of its TTL
--           or 'for:successor' while the lease is reserved, after a release whose record ended in ':for:successor'
--   KEYS[5] the history, if it is kept: see history.lua
-- Without KEYS[3] and KEYS[4] a delay takes the place of the lease. The last four arguments are those of wire.Evidence.
local n = #ARGV
local note, ttl, seen, fenced = ARGV[n - 3], ARGV[n - 2], ARGV[n - 1], KEYS[2] ~= KEYS[1]

local count = fenced and redis.pcall('GET', KEYS[2]) or '0'
local record, timer, run, info, refusal
if KEYS[3] then
  record, timer, info = redis.pcall('GET', KEYS[3]), redis.call('GET', KEYS[4]), redis.pcall('INFO', 'replication')
  if type(info) == 'string' then
    local at = string.find(info, 'master_replid:', 1, true) -- a handover waits for no pattern
    run = at and string.sub(info, at + 14, at + 53)
  else
    info, refusal = nil, info and info.err
  end
end

-- Mostly the record is just what this caller would have written on this server, and then there is no evidence of a loss.
local state = timer and 'open' or 'closed'
local usual = run and type(count) == 'string' and record == state .. ':' .. count .. ':' .. ttl .. ':' .. run
  and (count == seen or less(seen, count))

