-- The lease, KEYS[1]: 'token', or 'token:fence:metadata'. Every call names its key as KEYS[n], because some servers check that.
local TOKEN_LENGTH = 40

-- Reports whether the value of a lease or of a timer, if there is one, begins with this token.
local function has_token(value, token)
  return value and string.sub(value, 1, TOKEN_LENGTH) == token
end

-- Returns the fencing token in the value of a lease; '' until the nodes agree on it.
local function fence_of(held)
  return string.match(held, '^%x+[:!](%d*)')
end

-- Returns the character after the token: '!' if the release is requested, otherwise ':', or '' for the token alone.
local function mark_of(held)
  return string.sub(held, TOKEN_LENGTH + 1, TOKEN_LENGTH + 1)
end

-- Returns the value of the lease, or false if it is free; or nil and an error. An error that is returned keeps its code, and one
-- that is raised does not.
local function read_lease()
  local held = redis.pcall('GET', KEYS[1])
  if type(held) == 'table' then return nil, held end
  return held
end

-- Returns the value of the lease if it has this token. Otherwise it returns nil and the script's reply: 0, or an error.
local function own_lease(token)
  local held, err = read_lease()
  if has_token(held, token) then return held end
  return nil, err or 0
end

-- Returns {value, remaining TTL in ms}, {'', -2} if the lease is free, or an error.
local function describe_lease()
  local held, err = read_lease()
  return err or {held or '', redis.call('PTTL', KEYS[1])}
end

-- Publishes a message, unless the channel is ''. A user without rights on channels gets no error.
local function publish(channel, message)
  if channel ~= '' then redis.pcall('PUBLISH', channel, message) end
end

-- Deletes the lease if it has this token, and publishes that. Returns 1 if it did, otherwise 0 or an error.
local function release(token, channel)
  local held, refusal = own_lease(token)
  if not held then return refusal end
  redis.call('DEL', KEYS[1])
  publish(channel, '')
  return 1
end

