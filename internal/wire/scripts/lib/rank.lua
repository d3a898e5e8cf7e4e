-- Ranks: a free lease goes to the best candidate. docs/elections.md#ranks explains them. It needs node.lua.
-- The record has the two best ranks that wait for the lease, as 'first,second'. Nobody renews them, so they cost no commands. A
-- rank whose candidates have gone stays until it has delayed one handover. A caller without a rank has ''.

-- Returns how many of the waiting ranks are better than the caller's.
local function count_better(node, caller)
  local count = 0
  if caller.rank == '' then return count end
  for rank in string.gmatch(node.record.ranks or '', '[^,]+') do
    if tonumber(rank) > tonumber(caller.rank) then count = count + 1 end
  end
  return count
end

-- Returns the reason for the history, which is more precise if a leader steps down for a better
-- rank. The rank of one that cannot work is below every priority.
local function reason_with_rank(node, caller, reason)
  if reason ~= 'stepped down' or count_better(node, caller) == 0 then return reason end
  return tonumber(caller.rank) < -2 ^ 32 and 'unable to work' or 'outranked'
end

-- Rule: a candidate that reads the lease, or is refused a free one, adds its rank. No script fails because of that.
local function add_rank(node, caller)
  local record, rank = node.record, caller.rank
  local first, second = string.match(record.ranks or '', '^([^,]*),?(.*)')
  if rank == '' or rank == first or rank == second or not record.state or record.successor then return end
  local better = count_better(node, caller)
  if better == 2 then return end
  if first == '' then
    record.ranks = rank
  else
    record.ranks = better == 0 and rank .. ',' .. first or first .. ',' .. rank
  end
  redis.pcall('SET', KEYS[3], format_record(node))
end

-- Rule: a free lease is refused while a better rank waits, until the caller has left it alone for long enough.
local function yield_to_better(node, caller)
  if not node.held and not node.admitted and not caller.has_yielded then node.better = count_better(node, caller) end
  return (node.better or 0) > 0
end

-- Rule: a term removes its own rank and the better ones. Candidates that are still there add theirs when they read the new leader.
local function drop_ranks(node, caller)
  local worse = {}
  for rank in string.gmatch(node.record.ranks or '', '[^,]+') do
    if caller.rank == '' or tonumber(rank) < tonumber(caller.rank) then worse[#worse + 1] = rank end
  end
  node.record.ranks = worse[1] and table.concat(worse, ',')
end

