package kubeapi

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"

	"k8s.io/client-go/rest"
)

// Install makes the clients that are made from cluster report to a new Monitor. With waits, their failed requests wait. Install does
// no I/O. If cluster is invalid, Check says so, and so does each attempt to make a client.
func Install(cluster *rest.Config, waits bool, log Log) *Monitor {
	m := NewMonitor(log)
	server, _, err := rest.DefaultServerUrlFor(cluster)
	if err != nil {
		server = new(url.URL)
	}
	m.RecordAddress(server)
	l := &livez{monitor: m, server: server}
	forProbes := rest.CopyConfig(cluster)
	forProbes.Wrap(func(next http.RoundTripper) http.RoundTripper { return probeTransport{l, next} })
	l.transport = sync.OnceValues(func() (http.RoundTripper, error) {
		if err != nil {
			return nil, err
		}
		return rest.TransportFor(forProbes)
	})
	m.probeWithoutLease = l.probe
	cluster.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return &transport{monitor: m, host: server.Host, waits: waits, next: next}
	})
	return m
}

// probeTransport gets a probe that has its credentials, and sends it through the transport of an informer. A client with its own Dial
// or Proxy shares that with no other.
type probeTransport struct {
	livez *livez
	next  http.RoundTripper
}

func (t probeTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	authorization := r.Header.Get("Authorization")
	t.livez.authorization.Store(&authorization)
	t.livez.awaitsCredentials.Store(false)
	if w := t.livez.monitor.anyWatch(); w != nil {
		return w.transport.RoundTrip(r)
	}
	return t.next.RoundTrip(r)
}

// livez is the probe of a process without a Lease. /livez needs no rights, and passes while a server shuts down in order.
type livez struct {
	monitor   *Monitor
	server    *url.URL
	transport func() (http.RoundTripper, error)

	// awaitsCredentials keeps probes from queuing for a credential plugin that hangs, ahead of the program's requests.
	awaitsCredentials atomic.Bool

	// authorization is the header of the latest probe. That of a watch may have a token that has been replaced since.
	authorization atomic.Pointer[string]

	logsBlindSpot sync.Once
}

// probe believes a bad answer of /livez only if a read fails too. /livez also fails if etcd needs more than 2s, or if only the etcd
// for events is away.
func (l *livez) probe(ctx context.Context) {
	if !l.awaitsCredentials.CompareAndSwap(false, true) {
		return
	}
	defer l.awaitsCredentials.Store(false)
	m := l.monitor
	t := m.recordSend(trip{isOwn: true})
	ctx, cancel := context.WithTimeout(m.traceSuspects(markMonitored(ctx), t), maxPatience)
	defer cancel()
	err := l.get(ctx, "livez")
	if isAnswer(err) && outcomeOf(err) >= untrusted && outcomeOf(l.read(ctx)) == served {
		if !m.HasWatched() {
			l.logsBlindSpot.Do(func() {
				m.log("The API server fails /livez but still answers; without a Lease or an informer, this process cannot tell whether "+
					"it has lost etcd, and keeps working", "reason", err.Error())
			})
		}
		err = nil
	}
	if ctx.Err() == nil {
		m.recordResult(t, err)
	}
}

func (l *livez) get(ctx context.Context, path string) error {
	transport, err := l.transport()
	if err != nil {
		return err
	}
	return fetch(ctx, transport, l.server.JoinPath(path).String(), make(http.Header))
}

// read lists the metadata of one watched object. That needs etcd, and an informer has the right to it. A process that has never had an
// informer may have no right to any object, so it reads the server's version.
func (l *livez) read(ctx context.Context) error {
	w := l.monitor.sampleWatch()
	if w == nil {
		return l.get(ctx, "version")
	}
	list, header := *w.request.URL, w.request.Header.Clone()
	list.RawQuery = "limit=1"
	if selector := w.request.URL.Query().Get("fieldSelector"); strings.HasPrefix(selector, "metadata.name=") {
		list.RawQuery += "&fieldSelector=" + url.QueryEscape(selector) // The informer's role may allow only this name.
	}
	if latest := l.authorization.Load(); latest != nil && *latest != "" {
		header.Set("Authorization", *latest)
	}
	header.Set("Accept", "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json")
	return fetch(ctx, w.transport, list.String(), header)
}

func fetch(ctx context.Context, transport http.RoundTripper, address string, header http.Header) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	r.Header = header
	answer, err := transport.RoundTrip(r)
	if err == nil {
		defer answer.Body.Close()
		_, _ = io.CopyN(io.Discard, answer.Body, maxBuffered) // The connection can then be used again.
	}
	return errorOf(r, answer, err)
}
