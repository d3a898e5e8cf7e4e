-- Stores a lease for a term that another store has decided, under the epoch of that term. The keys are those of lib/node.lua.
-- Nobody else can lead then, so only a holder refuses it. A vacancy check has no term, and a delay refuses it too.
-- The reply is that of delayed_acquire.lua. It names a delay that the copy has skipped: see wire.Request.KeepsTimer.
local token, ttl, metadata, epoch, is_vacancy_check = unpack(ARGV)
local caller = evidence(unpack(ARGV, 6))

local node, err = check_node(caller)
if err then return err end
local left, timer = wait_for_timer(node)
if left > 0 and is_vacancy_check == '1' then return report(node, left, left, timer) end
if has_token(node.held, token) then
  redis.call('SET', KEYS[1], node.held, 'KEEPTTL') -- WAIT proves nothing without a write
  return report(node, epoch)
end
if is_delay(node.held) then redis.call('DEL', KEYS[1]) end
if not create_lease(token, ttl, epoch, metadata) then return report(node, redis.call('PTTL', KEYS[1])) end

if has_history() then continue_entry(parse_entry(caller.entry), node, epoch) end
if is_vacancy_check == '1' then return report(node, epoch) end -- ranks and a reservation are for the next term

raise_counter(node, epoch)
drop_ranks(node, caller)
if has_record_key() then start_timer(node, caller, token, ttl) end
return report(node, epoch, left, timer)
