-- release.lua for a lease with a lock delay. The keys are those of lib/node.lua.
-- The report names a delay that is left. A second call, with its nonce as the token, ends it.
local token, channel = unpack(ARGV)
local caller = evidence(unpack(ARGV, 3))

local node, err = check_node(caller)
if err then return err end
local result = release(token, channel)
if result == 1 then node.held = false end
if not caller.keeps_timer and stop_timer(node, token) and result == 0 then publish(channel, '') end
if has_history() then
  local entry = parse_entry(caller.entry)
  entry.reason = reason_with_rank(node, caller, entry.reason)
  if entry.reason ~= 'crashed' then
    end_entry(entry, result == 1 and entry.reason ~= 'expired')
  elseif result == 1 then
    end_crashed_entry(entry)
  end
end
return report(node, result, wait_for_timer(node))
