package redistest

import (
	"crypto/tls"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

func TestServerWithTLSRequiresACertificate(t *testing.T) {
	t.Parallel()
	s := Start(t, WithTLS(NewCertificates(t)))
	set(t, s.Client(), "k")
	if !strings.HasSuffix(s.Description(), ", TLS") {
		t.Errorf("it is described as %q", s.Description())
	}
	stranger := NewCertificates(t).ClientConfig()
	trusting := s.TLS()
	trusting.Certificates = nil
	for name, config := range map[string]*tls.Config{
		"without TLS": nil, "without a certificate": trusting, "that trusts another authority": stranger,
	} {
		c := redis.NewClient(&redis.Options{
			Addr: s.Addr(), TLSConfig: config, ReadTimeout: time.Second, MaxRetries: -1, DialerRetries: 1, PoolSize: 100,
		})
		if err := c.Ping(t.Context()).Err(); err == nil {
			t.Errorf("a client %s is let in", name)
		}
		_ = c.Close()
	}
	s.Restart()
	wait.For(t, "the server lets its client in again", func() bool { return s.Client().Ping(t.Context()).Err() == nil })
}
