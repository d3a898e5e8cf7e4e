-- read.lua for a lease with a lock delay: a follower notices a loss as well. The keys are those of lib/node.lua.
local caller = evidence(unpack(ARGV))

local node, err = check_node(caller)
if err then return err end
add_rank(node, caller)
node.better = count_better(node, caller)
node.admitted = is_successor(node, caller.identity)
node.passed_over = successor_of(node) and not node.admitted
if node.admitted then -- the successor ranks above all others
  node.better = 0
elseif node.reserved and not node.held then
  node.better = 1
end
return report(node, describe_lease(), wait_for_timer(node))
