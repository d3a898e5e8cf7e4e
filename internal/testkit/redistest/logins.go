package redistest

import (
	"fmt"
	"strings"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// RefusePassword changes the password of a user, and disconnects all clients but Client. The result sets the given password again.
func (s *Server) RefusePassword(user, password string) (repair func()) {
	s.tb.Helper()
	set := func(p string) {
		must.Succeed(s.tb, s.client.ACLSetUser(s.tb.Context(), user, "resetpass", ">"+p).Err())
	}
	set("not " + password)
	s.disconnectClients()
	return func() { set(password) }
}

// Fill leaves room only for Client, and disconnects all other clients. The result makes room again.
func (s *Server) Fill() (repair func()) {
	s.tb.Helper()
	set := func(limit string) { must.Succeed(s.tb, s.client.ConfigSet(s.tb.Context(), "maxclients", limit).Err()) }
	set("1")
	s.disconnectClients()
	return func() { set("900") }
}

func (s *Server) disconnectClients() {
	s.tb.Helper()
	for _, kind := range []string{"normal", "pubsub"} {
		must.Succeed(s.tb, s.client.ClientKillByFilter(s.tb.Context(), "TYPE", kind).Err())
	}
}

// Stat returns a number from INFO, such as connected_clients.
func (s *Server) Stat(name string) (n int) {
	s.tb.Helper()
	text, err := s.client.Info(s.tb.Context()).Result()
	must.Succeed(s.tb, err)
	_, value, _ := strings.Cut(text, "\n"+name+":")
	_, err = fmt.Sscan(value, &n)
	must.Succeed(s.tb, err)
	return n
}

// Dials returns how many connections the server has accepted or rejected since its start.
func (s *Server) Dials() int {
	s.tb.Helper()
	return s.Stat("total_connections_received") + s.Stat("rejected_connections")
}
