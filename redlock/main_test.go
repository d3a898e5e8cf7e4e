package redlock_test

import (
	"flag"
	"testing"

	"github.com/redis/go-redis/v9/logging"
	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestMain(m *testing.M) {
	redistest.DisableDNS()
	logging.Disable() // connections that fail are what much of this is about
	becomeChild()
	_ = flag.Set("test.parallel", "6") // parallel tests mostly wait for real servers; the command line overrides this
	goleak.VerifyTestMain(m)
}
