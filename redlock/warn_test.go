package redlock_test

import (
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/defaultlog"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestWaiterWarnsOfARefusedPasswordAtOnce(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		log := defaultlog.Record(t)
		w[0].RequireAuth("secret")
		startWaiter(t, w.instance(t, redlock.Config{}).NewLock("k"))
		time.Sleep(time.Second)
		log.Want(1, "check the user and the password")
	})
}
