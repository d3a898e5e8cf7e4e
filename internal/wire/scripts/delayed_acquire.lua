-- acquire.lua for a lease with a lock delay, or propose.lua if proposal is not ''. The keys are those of lib/node.lua.
-- A delay refuses an acquisition as a holder does, and so do a reservation for somebody else and a better rank.
local token, ttl, metadata, floor, proposal = unpack(ARGV)
local caller = evidence(unpack(ARGV, 6))
local entry = parse_entry(caller.entry)

local node, err = check_node(caller)
if err then return err end
local left, timer = wait_for_timer(node)
local reserved = not node.held and wait_for_successor(node, entry.identity or '')
node.admitted = not node.held and is_successor(node, entry.identity or '')
local yields = left <= 0 and not reserved and yield_to_better(node, caller)
if left > 0 or reserved or yields then add_rank(node, caller) end
if left > 0 then return report(node, left, left, timer) end
if reserved then return report(node, reserved) end
if yields then return report(node, 1) end -- as if a holder had 1 ms left

local result
if proposal == '' then
  result = grant(node.held, token, ttl, metadata, floor)
else
  result = propose(node.held, token, ttl, metadata, floor, proposal)
end
if node.held or type(result) ~= 'string' then return report(node, result) end

-- A term begins.
local counter = has_counter() and redis.call('GET', KEYS[2]) or '0'
if has_history() then begin_entry(entry, node, counter == node.counter and '0' or counter) end
node.counter = counter
node.record.lease = nil -- Redis has decided this term
drop_ranks(node, caller)
if has_record_key() then start_timer(node, caller, token, ttl) end
return report(node, result)
