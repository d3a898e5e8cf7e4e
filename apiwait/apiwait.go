// Package apiwait lets a program wait out an outage of the Kubernetes API server. It needs no Redis, no election and no
// controller-runtime.
//
// A process that lives through an outage has two problems. Its informers and work queues back off, so it may see no change for a minute
// after the server has returned. And if it alone has lost the server, it keeps work that another replica could do. [Enable] solves the
// first problem, and [Server.Check] the second:
//
//	api := apiwait.Enable(cluster) // cluster is the rest.Config, before any client is made from it.
//	...
//	election.Config{CanWork: api.Check, ...}
//
// A manager from package redlockctrl does both by itself. https://github.com/ndyakov/go-redlock/blob/main/docs/api-server.md shows the
// lines for each way to run a controller.
//
// # Which requests wait
//
// Every request is sent at once. If it fails in an outage, it waits until the server serves any request again:
//
//   - The watch of an informer waits for as long as that takes, and is then repeated. If nobody can cancel it, it ends after 15s
//     without an event, so that its informer can stop or watch again.
//   - The list with which an informer refreshes its cache waits for 15s at most.
//   - A request with the context of a leader waits for 15s at most, and not while that leader stops. That is the context of
//     Reconcile, of a Runnable or of OnStartedLeading under any election of this module, shards included.
//   - Other requests fail at once, such as those of webhooks, probes, metrics collectors and client-go's own elector. Streams for exec
//     and port-forward pass untouched.
//
// A write is repeated only if it could not even connect, and only while its sender still leads. Any other write may have arrived, so it
// returns its error. It does that after the wait, so that a work queue counts one failure and not dozens.
//
// No request waits beyond its deadline. Nothing waits for a server that has never answered, so a wrong address shows at once.
//
// # What it costs
//
// While the program has an informer and sends no other requests, it asks /livez every 2s. That needs no rights. If /livez fails, it also
// lists one object of an informer's resource, or reads /version if there has never been an informer. While requests wait, one of them is
// repeated every 500ms, however many they are.
//
// If a connection serves no request for 10s, it is closed, and so are those of all informers. The clients then connect again, and may
// reach a server that works. Nothing is closed while this process uses another cluster behind the same host, if that has Enable too.
package apiwait

import (
	"context"
	"net/http"

	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"

	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
)

// Server is the API server as the clients of one rest.Config see it. [Enable] returns it. It is safe for concurrent use.
type Server struct{ monitor *kubeapi.Monitor }

// Enable changes cluster, so that the clients that are made from it afterwards wait out an outage. Call it when cluster has its address
// and its credentials. If you call it twice, or also use package redlockctrl, the waits do not add up.
//
// Enable does no I/O, and there is nothing to start or to stop. The beginning and the end of an outage are logged to klog, as client-go
// logs its own lines.
func Enable(cluster *rest.Config) *Server {
	return &Server{kubeapi.Install(cluster, true, klog.InfoS)}
}

// Check returns an error while this process cannot use the API server. Give it to the field CanWork of an election or of jobs, or to
// the field HealthCheck of shards.
//
// It fails about 5s after the server has become silent, or has begun to refuse connections or the credentials. A slow answer and
// the status 429 count as answers. Check sends a request only if the program has had no recent answer.
func (s *Server) Check(ctx context.Context) error { return s.monitor.Check(ctx) }

// Liveness is a liveness check, as for a manager's AddHealthzCheck. It fails if the server has answered before, and for 10s has either
// refused the credentials or had a certificate from an unknown CA. A new process reads both again. It passes in an outage.
//
// A leader with a Kubernetes Lease or from package redlockctrl does not need it, because it exits by itself.
func (s *Server) Liveness(*http.Request) error { return s.monitor.Err() }
