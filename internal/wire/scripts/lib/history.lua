-- The history, KEYS[5]: a list of 'id:start:epoch:end:reason:identity', the latest term first. Times are in ms, by the clocks of
-- the callers. No script fails because of it. It needs lease.lua and node.lua.
local MAX_ENTRIES = 100

local function has_history()
  return KEYS[5] ~= nil
end

-- Returns the fields of an entry; none for anything else.
local function parse_entry(text)
  if type(text) ~= 'string' then return {} end
  local id, start, epoch, ended, reason, identity = string.match(text, '^(%x+):(%d+):(%d+):(%d+):([%w ]*):(.*)$')
  return {id = id, start = start, epoch = epoch, ended = ended, reason = reason, identity = identity}
end

local function format_entry(entry)
  return table.concat({entry.id, entry.start, entry.epoch, entry.ended, entry.reason, entry.identity}, ':')
end

local function entry_at(index)
  return parse_entry(redis.pcall('LINDEX', KEYS[5], index))
end

-- Adds an entry, and drops those that are too many or too old.
local function push_entry(entry)
  local length = redis.pcall('LPUSH', KEYS[5], format_entry(entry))
  if type(length) ~= 'number' then return end
  local kept = math.min(length, MAX_ENTRIES)
  while kept > 1 do
    local ended = entry_at(kept - 1).ended
    if not ended or ended == '0' or entry.start - ended < KEEP then break end
    kept = kept - 1
  end
  if kept < length then redis.pcall('LTRIM', KEYS[5], 0, kept - 1) end
  redis.pcall('PEXPIRE', KEYS[5], KEEP)
end

-- Returns the text of the latest entry with an end, if its holder has written none. That holder no longer has the lease.
local function abandoned_entry(now, counter)
  local entry = entry_at(0)
  if entry.reason ~= '' then return nil end
  local left, ended = timer_left(), tonumber(now)
  entry.reason = 'gone'
  if left <= 0 and #(redis.call('GET', KEYS[4]) or '') == TOKEN_LENGTH then entry.reason, ended = 'expired', ended + left end
  if entry.epoch == '0' then entry.epoch = counter end -- it was agreed in a second round
  entry.ended = string.format('%.0f', ended)
  return format_entry(entry)
end

-- Adds the entry of a term that begins, and ends the one before it. node is as the term has found it, and epoch '0' if it is unknown.
local function begin_entry(entry, node, epoch)
  local abandoned = node.record.state ~= 'closed' and abandoned_entry(entry.start, node.counter)
  if abandoned then redis.pcall('LSET', KEYS[5], 0, abandoned) end
  entry.epoch, entry.ended, entry.reason = epoch, '0', ''
  push_entry(entry)
end

-- begin_entry for a term that may have had a lease here before. Then it keeps one entry.
local function continue_entry(entry, node, epoch)
  local latest = entry_at(0)
  if latest.start ~= entry.start or latest.identity ~= entry.identity then return begin_entry(entry, node, epoch) end
  entry.epoch = epoch
  redis.pcall('LSET', KEYS[5], 0, format_entry(entry))
end

-- Stores the entry of a term that has ended. One without a reason is that of a failed acquisition, or has run nothing, and is removed.
-- With replaces_notice, it also replaces the end that notice.lua has written.
local function end_entry(entry, replaces_notice)
  local latest = entry_at(0)
  if latest.id == entry.id and entry.reason == 'forgotten' then
    redis.pcall('DEL', KEYS[5])
  elseif latest.id == entry.id and entry.reason == '' then
    redis.pcall('LTRIM', KEYS[5], 1, -1)
  elseif latest.id == entry.id and (latest.reason == '' or replaces_notice) then
    redis.pcall('LSET', KEYS[5], 0, format_entry(entry))
  elseif not latest.id and entry.reason ~= '' and entry.reason ~= 'forgotten' then -- the term has outlived its history
    push_entry(entry)
  end
end

-- Ends the entry of a term that another process has released. That process knows its epoch, but not its ID.
local function end_crashed_entry(entry)
  local latest = entry_at(0)
  if latest.reason ~= '' or latest.epoch ~= entry.epoch and latest.epoch ~= '0' then return end
  latest.epoch, latest.ended, latest.reason = entry.epoch, entry.ended, entry.reason
  redis.pcall('LSET', KEYS[5], 0, format_entry(latest))
end

