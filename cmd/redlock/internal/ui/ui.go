// Package ui serves a web page that shows the elections of a namespace. It changes nothing.
package ui

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"sync"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/web"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// Config describes what a UI shows.
type Config struct {
	// Manager and Nodes are those of the same Connection.
	Manager *redlock.Manager
	Nodes   []conn.Node

	// Namespace is that of the elections. Names are their names; if empty, all elections of the namespace are shown.
	Namespace     string
	Names         []string
	AllNamespaces bool

	// Hosts are the names under which the page is served, beside localhost and IP addresses.
	Hosts web.Hosts
}

// UI is a page and its server.
type UI struct{ cfg Config }

// New returns a UI, which does nothing before Run. An error names a namespace or a name that no election can have.
func New(cfg Config) (*UI, error) {
	for _, name := range append([]string{"any"}, cfg.Names...) {
		if _, err := candidate.NewKeys(cfg.Namespace, name); err != nil {
			return nil, fmt.Errorf("ui: %w", err)
		}
	}
	if cfg.AllNamespaces && len(cfg.Names) > 0 {
		return nil, errors.New("-A shows all elections: leave out the names, or give their namespace with -n")
	}
	return &UI{cfg}, nil
}

//go:embed page
var files embed.FS

// Run watches the elections and serves the page on l until ctx ends. It closes l.
func (u *UI) Run(ctx context.Context, l net.Listener) error {
	s, err := newSurvey(u.cfg)
	if err != nil {
		_ = l.Close()
		return err
	}
	defer s.each.Close()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var group sync.WaitGroup
	group.Go(func() { s.run(ctx) })
	err = web.Serve(ctx, l, handler(s.log, u.cfg.Hosts))
	stop()
	group.Wait()
	return err
}

func handler(l *log, hosts web.Hosts) http.Handler {
	page, err := fs.Sub(files, "page")
	if err != nil {
		panic(err) // The folder is embedded, so Sub cannot fail.
	}
	mux := http.NewServeMux()
	mux.Handle("GET /", http.FileServerFS(page))
	mux.HandleFunc("GET /events", l.serve)
	return hosts.Require("; to allow that name, start redlock ui with --allow-host", guard(mux))
}

// guard sets headers so that the browser runs only the page's own script, and does not turn text into markup.
func guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "+
			"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-cache")
		next.ServeHTTP(w, r)
	})
}

// serve sends all terms so far, and then each new State with the terms that have changed.
func (l *log) serve(w http.ResponseWriter, r *http.Request) {
	defer l.view()()
	events := web.NewEvents(w)
	seen := make(map[string]int) // seen has the version of each history that was sent.
	for {
		state, histories, changed := l.read(seen)
		for _, h := range histories {
			if events.Send("terms", h) != nil {
				return
			}
			seen[h.Name] = h.version
		}
		if state != nil && events.Send("state", state) != nil {
			return
		}
		select {
		case <-changed:
		case <-r.Context().Done():
			return
		}
	}
}
