package redistest

import (
	"context"
	"errors"
	"net"
	"os"
)

// DisableDNS is for the TestMain of a package that makes Sentinel clients. go-redis looks up the name
// "FailoverClient" for each. If the answer is lost, the test stalls for two seconds, and goleak finds
// the lookup. The hosts file still works, and so does DNS if the environment names the servers.
func DisableDNS() {
	if os.Getenv(envSingle) != "" || os.Getenv(envRedlock) != "" {
		return
	}
	refuse := func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("redistest: DNS is disabled")
	}
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: refuse}
}
