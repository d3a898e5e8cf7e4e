package kubeapi

import (
	"context"
	"net/http"
	"regexp"
	"strings"

	"github.com/ndyakov/go-redlock/internal/termkey"
)

// sender says for how long a failed request may wait.
type sender uint8

const (
	other   sender = iota // The request does not wait, because its caller may need an answer now, as a metrics collector does.
	leader                // The request waits for maxWait, and only during its term.
	lister                // The list of an informer waits for maxWait.
	watcher               // The watch of an informer waits until the outage is over, or for maxWait if nobody can cancel it.
)

func senderOf(r *http.Request) sender {
	ctx, query := r.Context(), r.URL.Query()
	switch version := query.Get("resourceVersion"); {
	case ctx.Value(http.ServerContextKey) != nil: // The request comes from a webhook or a probe.
		return other
	case query.Get("watch") == "true" && query.Has("allowWatchBookmarks"):
		return watcher
	case r.Method == http.MethodGet && version != "" && version != "0": // An informer names the last version that it has seen.
		return lister
	case termkey.IsWorking(ctx):
		return leader
	default:
		return other
	}
}

// isWorking reports whether the sender still wants its request, which has the context ctx.
func (s sender) isWorking(ctx context.Context) bool {
	return ctx.Err() == nil && (s != leader || termkey.IsWorking(ctx))
}

var (
	// resourcePath matches the path of objects, but not that of discovery, /version or /readyz.
	resourcePath = regexp.MustCompile(`/(api|apis/[^/]+)/[^/]+/.`)

	// corePath matches the objects of the core group. Another server may answer for any other group, as it does for metrics.k8s.io.
	corePath = regexp.MustCompile(`/api/v1/.`)
)

// tripOf describes a request of the program. Only a leader's write counts as one, because events may be stored while a webhook or a full
// etcd stops the work.
func tripOf(r *http.Request, s sender) trip {
	switch path, query := r.URL.Path, r.URL.Query(); {
	case query.Has("watch"), query.Has("resourceVersion"), strings.HasSuffix(path, "reviews"), !resourcePath.MatchString(path):
		return trip{kind: Read, isCached: true}
	case s == leader && r.Method != http.MethodGet && !query.Has("dryRun"):
		return trip{kind: Write}
	default:
		return trip{kind: Read, isCached: r.Method == http.MethodGet && !corePath.MatchString(path)}
	}
}

// isStream reports whether r opens a stream for exec, attach or port-forward. client-go adds the header Upgrade only below our
// transport, but names the stream's protocol above it.
func isStream(r *http.Request) bool {
	return r.Header.Get("Upgrade") != "" || r.Header.Get("X-Stream-Protocol-Version") != "" || r.Header.Get("Sec-Websocket-Protocol") != ""
}

// monitoredKey marks the context of a request that a Monitor has taken charge of. So it waits only once if a client has two.
type monitoredKey struct{}

func markMonitored(ctx context.Context) context.Context {
	return context.WithValue(ctx, monitoredKey{}, true)
}
