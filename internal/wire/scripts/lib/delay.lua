-- The lock delay: a lease that has vanished is not free. docs/design/lock-delay.md explains each rule under the name of its function.
-- It needs lease.lua and node.lua.

-- The replication ID in a record while the replicas have confirmed no write of this primary. It differs from every real one.
local UNCONFIRMED = 'unconfirmed'

-- Names the last arguments of a script: what the caller knows of this node. wire.Evidence describes them.
local function evidence(entry, nonce, ttl, seen, seen_replid, known, expect, confirmed_replid, margin, rank, has_yielded, identity,
    keeps_timer, lease, info)
  return {
    entry = entry, nonce = nonce, ttl = ttl, seen = seen, seen_replid = seen_replid, known = known, expect = expect,
    confirmed_replid = confirmed_replid, needs_replicas = confirmed_replid ~= '*', margin = margin, info = info,
    rank = rank, has_yielded = has_yielded == '1', identity = identity, keeps_timer = keeps_timer == '1', lease = lease,
  }
end

-- Rule: a node without a lease grants none while its timer runs. Returns for how many ms, and the value of the timer.
local function wait_for_timer(node)
  if is_delay(node.held) then return redis.call('PTTL', KEYS[1]), node.held end -- see begin_delay_in_lease
  if node.held or not node.timer then return 0, '' end
  return timer_left(), node.timer
end

-- Reports whether a running delay began after the counter went back. Then that loss needs no delay of its own.
local function delay_covers_counter(node, caller)
  local seen_elsewhere = caller.seen_replid ~= '' and caller.seen_replid ~= node.replid
  if seen_elsewhere and node.timer and node.record.replid == node.replid then
    return is_delay(node.timer) and timer_left() > 0 -- even if a lease has come back with the older data
  end
  local left, timer = wait_for_timer(node)
  return left > 0 and is_delay(timer)
end

-- Rule: a primary also gets a new replication ID with its first replica. The same process, if it was never a replica, has lost nothing.
local function is_same_server(node)
  local record = node.record
  if not node.replid or record.replid == '' or record.replid == node.replid then return true end
  return record.replid ~= UNCONFIRMED and node.run and record.run == node.run and not node.promoted
end

-- Rule: returns the evidence that the node has lost data, as a word; nothing without any.
local function notice_loss(node, caller)
  local record = node.record
  if less(node.counter, caller.seen) and not delay_covers_counter(node, caller) then return 'counter' end
  if not has_record_key() then
    return caller.expect == 'always' and has_counter() and not redis.call('GET', KEYS[2]) and 'empty'
  end
  if not record.state then
    return (node.timer or caller.expect ~= '' or caller.needs_replicas and node.promoted) and 'empty'
  end
  if not is_same_server(node) then return 'server' end
  return record.state == 'open' and not node.timer and 'timer'
end

-- Rule: a timer outlasts its TTL by the time for which others may still reach a former primary. That is 0 without an AddressTTL.
local function outlast_address(ttl, caller)
  return ttl + caller.margin
end

-- Rule: a loss sets the timer to a whole TTL.
local function begin_delay(node, caller, value)
  if less(node.record.ttl or '', caller.ttl) then node.record.ttl = caller.ttl end
  node.timer = value
  redis.call('SET', KEYS[4], value, 'PX', KEEP + outlast_address(node.record.ttl, caller))
end

-- Without a timer, the delay takes the place of the lease, and the counter shows that the loss was noticed.
local function begin_delay_in_lease(node, caller, value)
  if not node.held or is_delay(node.held) then
    node.held = value
    redis.call('SET', KEYS[1], value, 'PX', outlast_address(caller.ttl, caller))
  end
  redis.call('SET', KEYS[2], node.counter)
end

-- Rule: a delay begins again at each call, until the replicas have confirmed a write of this primary.
local function wait_for_replicas(node, caller)
  if caller.needs_replicas and node.replid and caller.confirmed_replid ~= node.replid then node.record.replid = UNCONFIRMED end
end

-- Rule: the counter catches up with the record, which another counter of this lease may have written. After a loss it also rises
-- to the highest token that the caller knows, and only then is that worth a report.
local function restore_counter(node, caller, loss)
  local went_back = less(node.counter, caller.seen)
  raise_counter(node, node.record.counter or '0')
  if loss or went_back or wait_for_timer(node) > 0 then
    raise_counter(node, caller.known)
    node.restored = node.raised
  end
end

-- Returns for how many ms a lease with this TTL is reserved for a successor.
local function reservation_ttl(ttl)
  return math.ceil(ttl * 0.3)
end

-- Rule: a reservation is short. The renewals of older versions extend one by KEEP.
local function drop_stale_reservation(node, caller)
  if node.reserved and redis.call('PTTL', KEYS[4]) > reservation_ttl(node.record.ttl or caller.ttl) then
    redis.call('DEL', KEYS[4])
    node.reserved = nil
  end
end

-- Returns the successor that a request has named, if any. After an expiry the name counts for one
-- more TTL, because a Kubernetes Lease may become free later.
local function successor_of(node)
  local record = node.record
  if node.reserved then return node.reserved end
  if record.successor and timer_left() + record.ttl > 0 then return record.successor end
  return nil
end

-- Reports whether identity is that of the successor, with or without a suffix after '_'.
local function is_successor(node, identity)
  local successor = successor_of(node)
  return successor and string.sub(identity .. '_', 1, #successor + 1) == successor .. '_'
end

-- Rule: a reservation admits only the successor. It begins at the release, or else when the timer
-- of the term runs out. Returns how many ms any other caller waits.
local function wait_for_successor(node, identity)
  if not successor_of(node) or is_successor(node, identity) then return nil end
  if node.reserved then return redis.call('PTTL', KEYS[4]) end
  local left = timer_left() + reservation_ttl(node.record.ttl)
  return left > 0 and left
end

-- Rule: a term starts the timer. It runs 1 ms less than the lease, which was set earlier: an expiry must leave no delay.
local function start_timer(node, caller, token, ttl)
  node.timer, node.record.ttl = token, ttl
  redis.call('SET', KEYS[4], token, 'PX', KEEP + outlast_address(ttl, caller) - 1)
  write_record(node, 'open')
end

-- Rule: the token of the term, or the nonce of the delay, stops the timer, even if the lease has vanished. Reports whether it did.
local function stop_timer(node, token)
  if not has_token(node.timer, token) then return false end
  local record = node.record
  node.timer = nil
  redis.call('DEL', KEYS[4])
  if record.successor then redis.call('SET', KEYS[4], 'for:' .. record.successor, 'PX', reservation_ttl(record.ttl)) end
  write_record(node, 'closed')
  return true
end

-- Lets the record name the Kubernetes Lease that decides the election, for the command. No script fails because of that.
local function name_lease(node, caller)
  local record = node.record
  if caller.lease == '' or caller.lease == record.lease then return end
  record.lease = caller.lease
  if record.state and not record.successor then redis.pcall('SET', KEYS[3], format_record(node)) end
end

-- Every operation begins here. Returns the node after the rules on a loss; or nil and an error. The delay is written first and the
-- record last, so that a write that fails destroys no evidence.
local function check_node(caller)
  local node, err = read_node(caller.info, caller.lease ~= '')
  if err then return nil, err end
  drop_stale_reservation(node, caller)
  local loss = notice_loss(node, caller)
  node.record.replid = node.replid or node.record.replid
  if loss and has_record_key() then
    begin_delay(node, caller, caller.nonce .. '::delay ' .. loss)
    wait_for_replicas(node, caller)
  elseif loss then
    begin_delay_in_lease(node, caller, caller.nonce .. '::delay ' .. loss)
  end
  restore_counter(node, caller, loss)
  if loss and has_record_key() then write_record(node, 'open') end
  name_lease(node, caller)
  return node
end

-- Returns the result of an operation as a wire.Report, or as it is if it is an error. left and timer are those of wait_for_timer.
local function report(node, result, left, timer)
  if type(result) == 'table' and result.err then return result end
  return {
    result, left or 0, timer or '', node.counter, node.restored and 1 or 0, node.record.ttl or '0',
    node.replid or '', node.record.replid == UNCONFIRMED and 1 or 0, node.better or 0, node.admitted and 1 or 0,
    node.run or node.replid or '', node.is_replica and 1 or 0, node.passed_over and 1 or 0,
  }
end

