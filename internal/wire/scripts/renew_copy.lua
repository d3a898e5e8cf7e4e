-- renew.lua for the copy of a term. The keys are those of lib/node.lua, and the reply is a report.
-- It reads and writes what a follower's vacancy check would, so it fails where that check would. The leader then removes its mark.
local token, ttl, epoch = unpack(ARGV)
local caller = evidence(unpack(ARGV, 4))

local node, err = check_node(caller)
if err then return err end
if not has_token(node.held, token) then return report(node, 0) end
redis.call('SET', KEYS[1], node.held, 'KEEPTTL') -- a full server refuses SET, but not PEXPIRE
raise_counter(node, epoch)
if has_record_key() then redis.call('SET', KEYS[4], node.timer or token, 'PX', KEEP + ttl) end -- see move_timer
local extended = redis.call('PEXPIRE', KEYS[1], ttl)
return report(node, extended == 1 and mark_of(node.held) == '!' and 2 or extended)
