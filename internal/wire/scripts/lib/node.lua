-- What one node has of a lease with a lock delay. It needs lease.lua, counter.lua and timer.lua.
--   KEYS[1] the lease   KEYS[2] the counter   KEYS[3] the record   KEYS[4] the timer   KEYS[5] the history, if it is kept
-- The record describes the last term: 'open' or 'closed', ':counter:ttl:replication ID', and ':for:successor' after a request. It
-- has no TTL, so volatile-* does not evict it.

-- A user without the rights passes neither record nor timer.
local function has_record_key()
  return KEYS[3] ~= nil
end

-- Returns the fields of the record, none if it is missing; or nil and an error.
local function read_record()
  local text = redis.pcall('GET', KEYS[3])
  if not text then return {} end
  local state, counter, ttl, replid, rest = string.match(tostring(text), '^(%a+):(%d+):(%d+):(%w*)(.*)')
  if not state then
    return nil, redis.error_reply("WRONGTYPE '" .. KEYS[3] .. "' is not the record of a lease: rename it, or the lease")
  end
  return {state = state, counter = counter, ttl = ttl, replid = replid, successor = string.match(rest, '^:for:(.*)')}
end

local function write_record(node, state)
  local record = node.record
  record.state = state
  redis.call('SET', KEYS[3], state .. ':' .. node.counter .. ':' .. record.ttl .. ':' .. (record.replid or ''))
end

-- Returns the replication ID in the reply to INFO. A pattern alone would be slow, because it is tried at every character.
local function replid_in(info)
  local _, last = string.find(info, 'master_replid:', 1, true)
  return last and string.match(info, '^%x+', last + 1)
end

-- Returns the node as a table; or nil and an error.
--   held          the value of the lease, or false          counter       '0' without fencing
--   record        see read_record
--   timer         the value of a term's or a delay's timer   reserved      the successor of a reservation
--   info, replid  the reply to INFO, and its replication ID  info_refusal  the error of INFO
local function read_node()
  local held, err = read_lease()
  local counter = '0'
  if not err and has_counter() then counter, err = read_counter() end
  if err then return nil, err end
  if not has_record_key() then return {held = held, counter = counter, record = {}} end

  local record, err = read_record()
  if err then return nil, err end
  local timer = redis.call('GET', KEYS[4])
  local reserved = reserved_for(timer)
  local info, refusal = redis.pcall('INFO', 'replication'), nil
  if type(info) ~= 'string' then info, refusal = nil, info and info.err end
  return {
    held = held, counter = counter, record = record, timer = not reserved and timer, reserved = reserved,
    info = info, replid = info and replid_in(info), info_refusal = refusal,
  }
end

-- Returns for how many ms the timer of a term or of a delay still runs; 0 or less if it has run out.
local function timer_left()
  return redis.call('PTTL', KEYS[4]) - KEEP
end

local function raise_counter(node, floor)
  if has_counter() and less(node.counter, floor) then
    redis.call('SET', KEYS[2], floor)
    node.counter, node.raised = floor, true
  end
end

