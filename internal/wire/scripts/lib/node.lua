-- What one node has of a lease with a lock delay. It needs lease.lua, counter.lua and timer.lua.
--   KEYS[1] the lease   KEYS[2] the counter   KEYS[3] the record   KEYS[4] the timer   KEYS[5] the history, if it is kept
-- The record describes the last term: 'open' or 'closed', ':counter:ttl:replication ID', and ':run:run ID:ranks:ranks:lease:name' or,
-- after a request, ':for:successor'. It has no TTL, so volatile-* does not evict it.

-- A user without the rights passes neither record nor timer.
local function has_record_key()
  return KEYS[3] ~= nil
end

-- Rule: zeros are no ID. wire.Server has the same rule for the client.
local function as_id(text)
  return text and string.find(text, '[^0]') and text or nil
end

-- Returns the fields of the record, none if it is missing; or nil and an error.
local function read_record()
  local text = redis.pcall('GET', KEYS[3])
  if not text then return {} end
  local state, counter, ttl, replid, rest = string.match(tostring(text), '^(%a+):(%d+):(%d+):(%w*)(.*)')
  if not state then
    return nil, redis.error_reply("WRONGTYPE '" .. KEYS[3] .. "' is not the record of a lease: rename it, or the lease")
  end
  local successor = string.match(rest, '^:for:(.*)')
  local run = as_id(string.match(rest, '^:run:(%x+)'))
  return {
    state = state, counter = counter, ttl = ttl, run = run, successor = successor,
    replid = as_id(replid) or run or '', -- older versions have stored zeros
    ranks = not successor and string.match(rest, ':ranks:(%-?%d+,?%-?%d*)'),
    lease = not successor and string.match(rest, ':lease:(.+)'),
  }
end

local function format_record(node)
  local record = node.record
  local text = record.state .. ':' .. node.counter .. ':' .. record.ttl .. ':' .. (record.replid or '')
  return text .. (node.run and ':run:' .. node.run or '') .. (record.ranks and ':ranks:' .. record.ranks or '') ..
    (record.lease and ':lease:' .. record.lease or '')
end

local function write_record(node, state)
  node.record.state = state
  redis.call('SET', KEYS[3], format_record(node))
end

-- Returns the hexadecimal value of a field of INFO. A pattern alone would be slow, because it is tried at every character.
local function field_of(info, name)
  local _, last = string.find(info, name .. ':', 1, true)
  return last and string.match(info, '^%x+', last + 1)
end

-- Returns a section of INFO, or what the caller has been told outside the script. If the server refuses it here, it returns nil and
-- an error: then the caller asks outside, and calls again.
local function read_info(section, told)
  local info = told ~= '' and told or redis.pcall('INFO', section)
  if type(info) == 'string' then return info end
  if info and info.err and not string.find(info.err, 'section') then return nil, redis.error_reply('NOINFO in a script') end
  return ''
end

-- Returns the server's run ID, or nil.
local function read_run_id(told)
  return as_id(field_of(read_info('server', told) or '', 'run_id'))
end

-- Returns the node as a table; or nil and an error.
--   held          the value of the lease, or false           counter    '0' without fencing
--   record        see read_record
--   timer         the value of a term's or a delay's timer   reserved   the successor of a reservation
--   replid, run   its replication ID and its run ID          promoted   it has been a replica
--   is_replica    it is one now
-- The run ID comes from the record while the replication ID is the same, unless needs_run is set: a replica shares both.
local function read_node(told, needs_run)
  local held, err = read_lease()
  local counter = '0'
  if not err and has_counter() then counter, err = read_counter() end
  if err then return nil, err end
  if not has_record_key() then return {held = held, counter = counter, record = {}} end

  local record, err = read_record()
  if err then return nil, err end
  local timer = redis.call('GET', KEYS[4])
  local reserved = reserved_for(timer)
  local info, err = read_info('replication', told)
  if err then return nil, err end
  local replid = as_id(field_of(info, 'master_replid'))
  local run = not needs_run and replid and replid == record.replid and record.run or info ~= '' and read_run_id(told)
  return {
    held = held, counter = counter, record = record, timer = not reserved and timer, reserved = reserved,
    replid = replid or run or nil, run = run, promoted = field_of(info, 'second_repl_offset'),
    is_replica = needs_run and (string.find(info, 'role:slave', 1, true) or string.find(info, 'role:replica', 1, true)),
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

