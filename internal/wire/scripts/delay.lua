-- The lock delay: a lease that has vanished is not free. docs/guarantees.md has the rules, and state.lua the keys.
-- A plain script follows this file as the body of plain(), and then one of delay_*.lua, which calls it.
local KEEP = 2592000000
local nonce, known, expect, confirmed, seen_run = string.match(ARGV[n], '^(%x+):(%d+):(%a*):([%x*]*):(%x*)$')
local last_ttl, last_run, successor, reserved = ttl, run
local function store(new_state)
  state = new_state
  redis.call('SET', KEYS[3], state .. ':' .. count .. ':' .. last_ttl .. ':' .. (last_run or ''))
end

local raised = 0
local function raise(to)
  if fenced and less(count, to) then
    redis.call('SET', KEYS[2], to)
    count, raised = to, 1
  end
end

-- Returns the remaining time of the delay, its value, and whether somebody has the lease.
local function delay()
  local held = redis.pcall('GET', KEYS[1])
  if type(held) == 'string' and string.find(held, '^::delay %a+$', 41) then return redis.call('PTTL', KEYS[1]), held end
  if held or not timer then return 0, '', held end
  return redis.call('PTTL', KEYS[4]) - KEEP, timer
end

if not usual then
  run = run and string.match(run, '^%x+') -- another server may have a shorter ID
  count = fenced and counter() or '0'
  if type(count) == 'table' then return count end
  local last_count
  state, last_count, last_ttl, last_run = string.match(tostring(record), '^(%a+):(%d+):(%d+):(%w*)')
  if record and not state then return redis.error_reply("WRONGTYPE '" .. KEYS[3] .. "' is not the record of a lease: rename it, or the lease") end
  successor = record and string.match(record, '^%a+:%d+:%d+:%w*:for:(.*)')
  reserved = timer and string.match(timer, '^for:(.*)')
  if reserved then timer = nil end

  local why
  if not KEYS[3] then
    why = fenced and expect == 'always' and not redis.call('GET', KEYS[2]) and 'empty'
  elseif not state then
    local promoted = confirmed ~= '*' and info and string.find(info, 'second_repl_offset:%d')
    why = (timer or expect ~= '' or promoted) and 'empty'
  elseif run and last_run ~= '' and last_run ~= run then
    why = 'server'
  elseif state == 'open' and not timer then
    why = 'timer'
  end
  local behind = less(count, seen)
  if behind then
    local left, value = delay()
    -- The counter of an earlier server was lost before the delay began, even if a lease has come back.
    if timer and last_run == run and seen_run ~= '' and seen_run ~= run then left, value = redis.call('PTTL', KEYS[4]) - KEEP, timer end
    if left <= 0 or #value == 40 then why = 'counter' end -- a delay that runs already began after the loss
  end
  last_run = run or last_run

  -- The delay is written before the counter, so that a write that fails destroys no evidence.
  if why and KEYS[3] then
    timer, last_ttl = nonce .. '::delay ' .. why, less(last_ttl or '', ttl) and ttl or last_ttl
    redis.call('SET', KEYS[4], timer, 'PX', KEEP + last_ttl)
    if confirmed ~= '*' and run and confirmed ~= run then last_run = 'unconfirmed' end -- so the delay begins again
  elseif why then
    if delay() > 0 or not redis.call('GET', KEYS[1]) then redis.call('SET', KEYS[1], nonce .. '::delay ' .. why, 'PX', ttl) end
    redis.call('SET', KEYS[2], count)
  end
  raise(last_count or '0')
  if why or behind then raise(known) end
  if why and KEYS[3] then store('open') end
end

-- Returns the result of plain() with a wire.Report. left and value are those of delay().
local function report(result, left, value)
  if type(result) == 'table' and result.err then return result end
  if left > 0 then raise(known) end
  if left <= 0 and raised == 0 and last_run ~= 'unconfirmed' and not refusal then return {result, count, last_ttl or '0', run or ''} end
  return {result, count, last_ttl or '0', run or '', left, value, last_run == 'unconfirmed' and 1 or 0, raised, refusal or ''}
end

local function plain()
