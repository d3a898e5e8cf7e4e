package model

// node is one Redis server, with its state for each client.
type node struct {
	owner   uint8 // whose token the lease's key holds: an id, 0 if the key is not there
	fence   uint8 // the fencing token that the key holds, 0 until it is agreed
	lasts   uint8 // the key does not expire before so many validities of its owner, and one more, have ended
	counter uint8
	waits   [numClients]uint8 // the RestartGuard counts the node when so many validities of each client have ended

	links [numClients]link
}

// The methods do what SET NX and the scripts in internal/wire/scripts do. TestNodesDoWhatTheScriptsDo compares them.

// propose is propose.lua. It returns what the fencing token must exceed: floor if its successor is stored.
func (n *node) propose(id, floor uint8) (granted bool, last uint8) {
	switch {
	case n.owner == id && n.fence == floor+1:
		return true, floor
	case n.owner == id:
		return true, max(n.counter, floor)
	case n.owner != 0:
		return false, 0
	}
	n.setNX(id, 0, 0)
	if n.counter > floor {
		return true, n.counter
	}
	n.counter, n.fence = floor+1, floor+1
	return true, floor
}

// setNX is SET key value NX PX ttl.
func (n *node) setNX(id, fence, lasts uint8) bool {
	if n.owner != 0 {
		return false
	}
	n.owner, n.fence, n.lasts = id, fence, lasts
	return true
}

// agree is agree.lua.
func (n *node) agree(id, token uint8, f fault) bool {
	if n.owner == 0 || n.owner != id && f != agreeWithoutToken && f != storeWithoutGrant {
		return false
	}
	if n.counter >= token && f != storeOldToken {
		return n.fence == token
	}
	n.counter, n.fence = token, token
	return true
}

// renew is renew.lua.
func (n *node) renew(id, lasts uint8, f fault) bool {
	if f == renewalRecreates {
		n.setNX(id, 0, lasts)
	}
	if n.owner != id {
		return false
	}
	n.lasts = max(n.lasts, lasts)
	return true
}

// release is release.lua.
func (n *node) release(id uint8, f fault) bool {
	if n.owner == 0 || n.owner != id && f != releaseWithoutCompare {
		return false
	}
	n.removeKey()
	return true
}

func (n *node) removeKey() { n.owner, n.fence, n.lasts = 0, 0, 0 }
