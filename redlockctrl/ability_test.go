package redlockctrl

import (
	"context"
	"errors"
	"flag"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// answering returns a cluster behind a path, as with a proxy, whose answers have this status.
func answering(t *testing.T, status int) *rest.Config {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /cluster/", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return &rest.Config{Host: server.URL + "/cluster"}
}

func TestReplicaCanWorkIfTheAPIServerAnswersAndItsOwnCheckPasses(t *testing.T) {
	errOwn := errors.New("no database")
	for status, want := range map[int]bool{200: true, 403: true, 429: true, 401: false, 500: false, 503: false} {
		mgr := &Manager{apiServer: kubeapi.Install(answering(t, status), true, options().Logger.Info)}
		if err := checkAll(mgr.CheckAPIServer, Config{}.canWork)(t.Context()); (err == nil) != want {
			t.Errorf("after status %d the check returns %v", status, err)
		}
		unable := Config{CanWork: func(context.Context) error { return errOwn }}
		if err := checkAll(mgr.CheckAPIServer, unable.canWork)(t.Context()); err == nil || errors.Is(err, errOwn) != want {
			t.Errorf("after status %d and a failure of the user's check it returns %v", status, err)
		}
	}
}

func TestOnlyACopyOfTheRestConfigWaitsForTheAPIServer(t *testing.T) {
	redis := connect.Config{Addresses: []string{redistest.Start(t).Addr()}}
	for name, c := range map[string]struct {
		config Config
		waits  bool
	}{
		"OrLease":            {Config{Redis: redis, OrLease: true}, true},
		"Redis alone":        {Config{Redis: redis}, true},
		"no address":         {Config{OrLease: true}, false},
		"NoWaitForAPIServer": {Config{Redis: redis, OrLease: true, NoWaitForAPIServer: true}, false},
	} {
		server := httptest.NewServer(http.NotFoundHandler())
		cluster := &rest.Config{Host: server.URL}
		given := *cluster
		mgr, err := c.config.NewManager(cluster, options())
		if err != nil {
			t.Fatal(err)
		}
		if mgr.Redis != nil {
			defer mgr.Redis.Close()
		}
		if waits := watchWaits(t, mgr, server); waits != c.waits || !reflect.DeepEqual(*cluster, given) {
			t.Errorf("%s: requests wait: %t, and the user's Config is %+v", name, waits, cluster)
		}
	}
}

// watchWaits stops the server, and reports whether the watch of an informer then waits until its deadline.
func watchWaits(t *testing.T, mgr *Manager, server *httptest.Server) bool {
	must.Succeed(t, mgr.CheckAPIServer(t.Context()))
	server.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	watch, err := http.NewRequestWithContext(ctx, http.MethodGet, server.URL+"/pods?watch=true&allowWatchBookmarks=true", nil)
	must.Succeed(t, err)
	_, err = mgr.GetHTTPClient().Do(watch)
	return err != nil && ctx.Err() != nil
}

func TestLeaseSpeaksForTheControllersOnlyOnTheirServerAndAsTheirUser(t *testing.T) {
	for election, want := range map[*rest.Config]bool{
		nil:                                    true,
		{Host: "a", BearerToken: "t", QPS: 50}: true,
		{Host: "b", BearerToken: "t"}:          false,
		{Host: "a", BearerToken: "u"}:          false,
	} {
		if got := isSameAccess(&rest.Config{Host: "a", BearerToken: "t"}, election); got != want {
			t.Errorf("%v: got %t", election, got)
		}
	}
}

func TestPriorityComesFromTheFlagThenTheVariableThenTheField(t *testing.T) {
	for _, tc := range []struct {
		flag, variable string
		want           int
		failure        string
	}{
		{want: 1},
		{variable: "-2\n", want: -2},
		{flag: "0", variable: "2", want: 0},
		{variable: "high", failure: "REDLOCK_PRIORITY"},
		{flag: "high", failure: "--leader-elect-redis-priority"},
	} {
		t.Setenv("REDLOCK_PRIORITY", tc.variable)
		c, flags := Config{Priority: 1}, flag.NewFlagSet("", flag.ContinueOnError)
		flags.SetOutput(io.Discard)
		c.BindFlags(flags)
		var err error
		if tc.flag != "" {
			err = flags.Parse([]string{"--leader-elect-redis-priority", tc.flag})
		}
		err = errors.Join(err, c.readEnvironment())
		if tc.failure == "" && (err != nil || c.Priority != tc.want) || tc.failure != "" && (err == nil || !strings.Contains(err.Error(), tc.failure)) {
			t.Errorf("%+v: the priority is %d, and the error %v", tc, c.Priority, err)
		}
	}
}
