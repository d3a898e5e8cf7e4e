-- Checks commands against the rights of the user. Each argument is a command, as a JSON array of strings.
-- Returns the positions, from 1, of those that the user may not send; none before Redis 7, which cannot check this.
if not redis.acl_check_cmd then return {} end
local missing = {}
for i, command in ipairs(ARGV) do
  if not redis.acl_check_cmd(unpack(cjson.decode(command))) then missing[#missing + 1] = i end
end
return missing
