package redlockctrl

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/go-logr/logr"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
)

const (
	eventsPerTerm  = 3 // The events are a warning, "became leader" and "stopped leading".
	eventTimeout   = 10 * time.Second
	lastEventGrace = 100 * time.Millisecond // An event may delay the end of the manager by this much.
)

// events records the events of the elector in the cluster. The manager's recorder would ignore LeaderElectionConfig, and log errors
// again and again where there is no API server.
type events struct {
	api         corev1client.EventsGetter
	logger      logr.Logger
	queue       chan *corev1.Event
	logsFailure sync.Once
}

func newEvents(cluster *rest.Config, logger logr.Logger) (*events, error) {
	api, err := corev1client.NewForConfig(cluster)
	return &events{api: api, logger: logger, queue: make(chan *corev1.Event, eventsPerTerm)}, err
}

// Eventf implements client-go's resourcelock.EventRecorder. It never makes the elector wait.
func (e *events) Eventf(about runtime.Object, kind, reason, format string, args ...any) {
	lease, now := about.(*coordinationv1.Lease), metav1.Now()
	event := &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Namespace: lease.Namespace, GenerateName: "leader-election-"},
		InvolvedObject: corev1.ObjectReference{
			APIVersion: lease.APIVersion, Kind: lease.Kind, Namespace: lease.Namespace, Name: lease.Name, UID: lease.UID,
		},
		Type: kind, Reason: reason, Message: fmt.Sprintf(format, args...),
		Source: corev1.EventSource{Component: "redlock"}, FirstTimestamp: now, LastTimestamp: now, Count: 1,
	}
	select {
	case e.queue <- event:
	default:
	}
}

// run sends events until ctx ends, and then those that are left.
func (e *events) run(ctx context.Context) {
	sending, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(lastEventGrace, cancel) })()
	for ctx.Err() == nil || len(e.queue) > 0 {
		select {
		case event := <-e.queue:
			e.send(sending, event)
		case <-ctx.Done():
		}
	}
}

func (e *events) send(ctx context.Context, event *corev1.Event) {
	bounded, cancel := context.WithTimeout(ctx, eventTimeout)
	defer cancel()
	if _, err := e.api.Events(event.Namespace).Create(bounded, event, metav1.CreateOptions{}); err != nil && ctx.Err() == nil {
		e.logsFailure.Do(func() {
			e.logger.Info("An event of the election was not recorded; the election works without it", "reason", err.Error())
		})
	}
}
