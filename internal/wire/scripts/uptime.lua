-- Returns how long the server has been up: the seconds and the server's run ID as one string, nil if INFO does not say.
--   KEYS[1] the lease; a Cluster runs the script on the server that has it
local info = redis.pcall('INFO', 'server')
if type(info) == 'table' then return info end
local up, run = string.match(info, 'uptime_in_seconds:(%d+)'), string.match(info, 'run_id:(%x+)')
return up and (up .. ' ' .. (run or ''))
