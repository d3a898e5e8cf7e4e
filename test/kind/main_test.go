//go:build kind

package kind

import (
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"go.uber.org/goleak"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/e2e-framework/pkg/env"
	"sigs.k8s.io/e2e-framework/pkg/envconf"

	"github.com/ndyakov/go-redlock/internal/testkit/table"
)

// manifests is the folder with one rendered file for each deployment. If it is empty, the replicas are processes.
var manifests = flag.String("manifests", "", "`folder` of rendered manifests, one for each overlay, for the cluster that KUBECONFIG names")

var environment env.Environment

func TestMain(m *testing.M) {
	flag.Parse()
	ctrllog.SetLogger(logr.Discard())
	cfg := envconf.New()
	setUp, tearDown := startProcessSite, stopProcessSite
	if *manifests != "" {
		cfg = envconf.NewWithKubeConfig(os.Getenv("KUBECONFIG"))
		setUp, tearDown = nothing, nothing
	}
	environment = env.NewWithConfig(cfg).Setup(setUp).Finish(tearDown)
	before := goleak.IgnoreCurrent()
	code := environment.Run(m)
	pooled := goleak.IgnoreAnyFunction("golang.org/x/net/http2.(*ClientConn).readLoop") // client-go never closes them
	if err := goleak.Find(before, pooled); err != nil && code == 0 {
		fmt.Fprintln(os.Stderr, "kind:", err)
		code = 1
	}
	figures.Print()
	os.Exit(code)
}

// sideBySide lets a scenario of processes run beside the others, since they mostly wait. In a cluster they share the nodes.
func sideBySide(t *testing.T) {
	if *manifests == "" {
		t.Parallel()
	}
}

func newSite(t *testing.T, name string, servers int) site {
	if *manifests != "" {
		return newPods(t, controller, name)
	}
	return newProcesses(t, servers)
}

// figures are the measured times.
var figures times

type times struct{ table.Table }

func (t *times) add(name, what string, d time.Duration) {
	t.Add(fmt.Sprintf("| %-8s | %-86s | %9.1f ms |", name, what, float64(d.Microseconds())/1000))
}
