package redlockelect

import (
	"sync"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/redislog"
)

// sharedConnection is the connection of all elections of an Elector. It is open while one of them needs it.
type sharedConnection struct {
	mu    sync.Mutex
	redis *connect.Connection
	users int
}

// join returns the connection, and opens it if necessary, which takes no network. Unless it fails, the caller must call leave.
func (s *sharedConnection) join(config connect.Config) (*connect.Connection, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.users == 0 {
		redis, err := connect.Open(config)
		if err != nil {
			return nil, err
		}
		redislog.SendTo(config.Manager.Logger.WithName("go-redis"), true)
		s.redis = redis
	}
	s.users++
	return s.redis, nil
}

// joinIfOpen is join for a caller that has no use for a new connection.
func (s *sharedConnection) joinIfOpen() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.users > 0 {
		s.users++
	}
	return s.users > 0
}

func (s *sharedConnection) leave() {
	s.mu.Lock()
	s.users--
	redis, isLast := s.redis, s.users == 0
	s.mu.Unlock()
	if isLast {
		_ = redis.Close()
	}
}
