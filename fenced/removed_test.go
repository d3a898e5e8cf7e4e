package fenced

import (
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/ndyakov/go-redlock/internal/testkit/defaultlog"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

func TestConcurrentFirstWritesCauseNoWarning(t *testing.T) {
	log, patch := defaultlog.Record(t), podWrites["merge patch"]
	var c *Client
	isOvertaken := false
	c = during(afterEachGet(fake.NewClientBuilder().Build(), func() {
		if !isOvertaken {
			isOvertaken = true
			must.Succeed(t, patch(t.Context(), c))
		}
	}), 1)
	createUnstamped(t, c, "pod")
	must.Succeed(t, patch(t.Context(), c))
	log.Want(0, "another client removes the stamp")
}
