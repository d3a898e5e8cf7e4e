package main

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/testkit/leftover"
	"github.com/ndyakov/go-redlock/internal/testkit/story"
)

func TestMain(m *testing.M) {
	if os.Getenv(memberVariable) != "" {
		main() // the members run with the race detector as well
		return
	}
	goleak.VerifyTestMain(m, leftover.OfControllers()...)
}

func TestInterruptedDemoReturnsAnError(t *testing.T) { story.CanBeInterrupted(t, run) }

func TestCheckFindsEachFault(t *testing.T) {
	began := time.Now()
	at := func(ms int, member, object string, epoch uint64) reconciliation {
		from := began.Add(time.Duration(ms) * time.Millisecond)
		return reconciliation{Member: member, Object: object, Epoch: epoch, Began: from, Ended: from.Add(10 * time.Millisecond)}
	}
	var all []reconciliation
	for _, name := range objects() {
		all = append(all, at(0, "a", name, 1))
	}
	for _, c := range []struct {
		name string
		all  []reconciliation
		want string
	}{
		{"each object once", all, ""},
		{"another member under the next epoch", append(slices.Clip(all), at(10, "b", "order-1", 2)), ""},
		{"in another order", append([]reconciliation{at(10, "b", "order-1", 2)}, all...), ""},
		{"an object that is left out", all[1:], "nobody worked on order-0"},
		{"two members under one epoch", append(slices.Clip(all), at(10, "b", "order-1", 1)), "a and b worked on order-1 under epoch 1"},
		{"two members at once", append(slices.Clip(all), at(9, "b", "order-1", 2)), "b began to work on order-1 before a had ended"},
		{"a former leader", append(slices.Clip(all), at(10, "b", "order-1", 2), at(20, "a", "order-1", 1)), "under epoch 1, after b under 2"},
		{"no epoch", append(slices.Clip(all), at(10, "a", "order-1", 0)), "without an epoch"},
	} {
		err := check(c.all)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: the error is %v", c.name, err)
		}
	}
}
