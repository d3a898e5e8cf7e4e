package redlock

// signal is something that happens once in a term. Most callers never ask for its channel, so that is made on demand. Lock.mu guards it.
type signal struct {
	isSet  bool
	closed chan struct{}
}

func (s *signal) set() {
	if !s.isSet && s.closed != nil {
		close(s.closed)
	}
	s.isSet = true
}

// channel returns a channel that is closed when the signal is set.
func (s *signal) channel() <-chan struct{} {
	if s.closed == nil {
		s.closed = make(chan struct{})
		if s.isSet {
			close(s.closed)
		}
	}
	return s.closed
}
