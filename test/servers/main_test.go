//go:build servers

package servers

import (
	"net"
	"os"
	"testing"

	"github.com/redis/go-redis/v9/logging"
	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/testkit/command"
)

var leftByGoRedis = []goleak.Option{
	goleak.IgnoreAnyFunction("github.com/redis/go-redis/v9/internal/pool.(*ConnPool).tryDial"), // ends within a second

	// A dial that outlasts Close subscribes to a Sentinel again, and go-redis never closes that subscription.
	goleak.IgnoreAnyFunction("github.com/redis/go-redis/v9.(*sentinelFailover).listen"),
	goleak.IgnoreAnyFunction("github.com/redis/go-redis/v9.(*channel).initMsgChan.func1"),
	goleak.IgnoreAnyFunction("github.com/redis/go-redis/v9.(*channel).initHealthCheck.func1"),
}

func TestMain(m *testing.M) {
	logging.Disable()
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: dialNameServer}
	if address := os.Getenv(busyVariable); address != "" {
		runBusyProcess(address)
	}
	dir, err := os.MkdirTemp("", "servers")
	if err == nil {
		commandPath, err = command.Build(dir)
	}
	if err != nil {
		panic(err)
	}
	code := m.Run()
	_ = os.RemoveAll(dir)
	if err := goleak.Find(leftByGoRedis...); err != nil && code == 0 {
		_, _ = os.Stderr.WriteString("servers: " + err.Error() + "\n")
		code = 1
	}
	printFigures()
	os.Exit(code)
}
