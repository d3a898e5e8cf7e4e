// Package apiwait lets a program wait out a Kubernetes API server outage. It does not require Redis, an election or controller-runtime.
//
// A process that survives an outage has two problems. Its informers and work queues back off, so it may see no changes for a minute after
// the server is back. And if only this process cannot reach the server, it holds on to work that another replica could do. [Enable] solves
// the first problem, and [Server.Check] the second:
//
//	api := apiwait.Enable(cluster) // cluster is the rest.Config, before any client is made from it.
//	...
//	election.Config{CanWork: api.Check, ...}
//
// A redlockctrl manager does both automatically. For other setups, see https://github.com/ndyakov/go-redlock/blob/main/docs/api-server.md.
//
// # Which requests wait
//
// Every request is sent immediately. If it fails during an outage, it waits until the server is serving requests again:
//
//   - An informer's watch waits indefinitely, and is then retried. If the watch cannot be cancelled, it ends after 15s without an event, so
//     that its informer can stop or watch again.
//   - An informer's list request to refresh its cache waits up to 15s.
//   - A request with a leader's context waits up to 15s, unless the leader is stopping. This covers the context of Reconcile, a Runnable or
//     OnStartedLeading in any of this module's elections, including shards.
//   - Other requests fail immediately, such as those from webhooks, probes, metrics collectors and client-go's own elector. Exec and
//     port-forward streams pass through unchanged.
//
// A write is retried only if it failed to connect, and only while its sender still leads. Any other write may have reached the server, so
// it returns its error after the wait. A work queue then counts one failure instead of dozens.
//
// No request waits beyond its deadline. Requests do not wait for a server that has never responded, so a wrong address fails fast.
//
// # What it costs
//
// While the program has an informer and sends no other requests, it probes /livez every 2s, which needs no permissions. If /livez fails, it
// also lists one object of an informer's resource, or reads /version if there has never been an informer. However many requests are
// waiting, only one is retried every 500ms.
//
// If a connection serves no request for 10s, it is closed, along with all informer connections. The clients then reconnect, and may reach a
// healthy server. Nothing is closed while this process uses another cluster behind the same host, provided that you called Enable for that
// cluster too.
package apiwait

import (
	"context"
	"net/http"

	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"

	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
)

// Server is the API server as seen by the clients of one rest.Config. [Enable] returns it. It is safe for concurrent use.
type Server struct{ monitor *kubeapi.Monitor }

// Enable modifies cluster so that clients created from it afterwards wait out an outage. Call it after the address and credentials are set.
// If you call it twice, or also use package redlockctrl, the waits do not add up.
//
// Enable does no I/O, and there is nothing to start or stop. The start and end of an outage are logged to klog, like client-go's own
// messages.
func Enable(cluster *rest.Config) *Server {
	return &Server{kubeapi.Install(cluster, true, klog.InfoS)}
}

// Check returns an error while this process cannot use the API server. Use it as CanWork for an election or jobs, or as HealthCheck for
// shards.
//
// It fails about 5s after the server stops responding, or starts to reject connections or credentials. Slow responses and status 429 are
// not failures. Check sends a request only if the program has had no recent response.
func (s *Server) Check(ctx context.Context) error { return s.monitor.Check(ctx) }

// Liveness is a liveness check, for example for a manager's AddHealthzCheck. It fails if a server that responded earlier has rejected the
// credentials, or presented a certificate from an unknown CA, for 10s. A restart reloads both. The check passes during an outage.
//
// A leader that uses a Kubernetes Lease or package redlockctrl does not need it, because that leader exits on its own.
func (s *Server) Liveness(*http.Request) error { return s.monitor.Err() }
