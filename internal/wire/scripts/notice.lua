-- The notice of a holder that may exit without a release. The keys are those of lib/node.lua.
-- It ends the holder's entry in the history, and wakes the followers. The lease stays.
local token, channel = unpack(ARGV)
local caller = evidence(unpack(ARGV, 3))

local node, err = check_node(caller)
if err then return err end
if not has_token(node.held, token) then return report(node, 0) end
publish(channel, '')
if has_history() then
  local entry = parse_entry(caller.entry)
  entry.reason = reason_with_rank(node, caller, entry.reason)
  end_entry(entry, true)
end
return report(node, 1)
