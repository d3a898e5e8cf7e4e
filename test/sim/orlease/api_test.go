package orlease

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordinationv1client "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"

	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
)

var (
	errRefused  = errors.New("connection refused")
	errReset    = errors.New("connection reset by peer")
	errInternal = apierrors.NewInternalError(errors.New("etcdserver: leader changed"))
	errTimedOut = apierrors.NewInternalError(errors.New("etcdserver: request timed out"))
	errNoSpace  = apierrors.NewInternalError(errors.New("etcdserver: mvcc: database space exceeded"))
	errDenied   = apierrors.NewBadRequest("admission webhook denied the request")
	errRevoked  = apierrors.NewUnauthorized("Unauthorized")
)

// apiClient returns the process's client of the API server of its cluster.
func (p *process) apiClient(timeout time.Duration) *leaseserver.Client {
	return &leaseserver.Client{Server: &p.w.api[p.cluster], Name: p.name, Timeout: timeout, Fate: p.apiFate}
}

// apiFate decides what happens to a request that is sent now.
func (p *process) apiFate(r leaseserver.Request) leaseserver.Fate {
	latency := p.w.latency(p.index, 0)
	fate := leaseserver.Fate{RequestDelay: latency, AnswerDelay: latency}
	if p.isDead() {
		fate.Refusal = errRefused
	}
	dice := p.nextDice()
	answerHangs, isWrite := false, r.Verb != leaseserver.Get
	for _, s := range p.w.strikesOn(p.index) {
		switch s.kind {
		case apiAway:
			fate.Refusal = errRefused
		case apiEveryFifth:
			if p.w.countRequest()%5 == 0 {
				fate.Refusal = errInternal
			}
		case apiSlow:
			fate.RequestDelay += s.request
			fate.AnswerDelay += s.answer
		case apiHangs:
			return leaseserver.Fate{RequestDelay: leaseserver.Never}
		case apiLosesAnswer:
			fate.Loss = errReset
		case apiAnswerHangs:
			answerHangs = true
		case apiJitters:
			delay := time.Duration(float64(s.median) * math.Exp(dice.NormFloat64()))
			fate.RequestDelay += delay / 2
			fate.AnswerDelay += delay / 2
		case apiTimesOut, writesTimeOut:
			if (isWrite || s.kind == apiTimesOut) && dice.Float64() < s.share {
				fate.Refusal, fate.AnswerDelay = errTimedOut, fate.AnswerDelay+etcdTimeout
			}
		case etcdStalls:
			fate.RequestDelay += p.w.stallLeft(s)
		case etcdFull:
			if isWrite && !r.DryRun {
				fate.Refusal = errNoSpace
			}
		case webhookDeny:
			if isWrite {
				fate.Refusal = errDenied
			}
		case webhookHangs:
			if isWrite {
				fate.RequestDelay += 10020 * time.Millisecond
			}
		case tokenRevoked:
			if p.runs.from < s.from {
				fate.Refusal = errRevoked
			}
		}
	}
	if answerHangs {
		fate.AnswerDelay = leaseserver.Never
	}
	return fate
}

// etcdTimeout is how long the API server waits for etcd.
const etcdTimeout = 7 * time.Second

// nextDice counts a request, and returns the source of its luck.
func (p *process) nextDice() *rand.Rand {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	p.requests++
	return rand.New(rand.NewPCG(p.w.seed<<24|uint64(p.count<<8|p.index), uint64(p.requests)))
}

// stallLeft returns for how long etcd still stalls. All Pods meet the same stalls.
func (w *world) stallLeft(s strike) time.Duration {
	d := dice{rand.New(rand.NewPCG(w.seed, uint64(s.from)))}
	for end := s.from; end <= w.now(); end += d.between(1500*time.Millisecond, 2500*time.Millisecond) {
		if end += d.between(4*time.Second, 6*time.Second); end > w.now() {
			return end - w.now()
		}
	}
	return 0
}

// apiCheck returns the check of apiwait. Its probes meet the faults of a read. With Redis alone the
// process has an informer, so it probes all the time, and not only for a check.
func (p *process) apiCheck() (check func(context.Context) error, stop func()) {
	server := livez{p.apiClient(0)}
	cluster := &rest.Config{Host: "http://api", Transport: server}
	check = kubeapi.Install(cluster, true, p.logger().Info).Check
	if p.w.plan.stores != redisAlone {
		return check, func() {}
	}
	request := httptest.NewRequest(http.MethodGet, "http://api/api/v1/pods?watch=true&allowWatchBookmarks=true", nil)
	watch, err := cluster.WrapTransport(server).RoundTrip(request)
	if err != nil {
		p.w.t.Errorf("%s cannot watch: %v", p.name, err)
		return check, func() {}
	}
	return check, func() { _ = watch.Body.Close() }
}

// livez grants a watch. It answers any other request like a read of a Lease that does not exist.
type livez struct{ *leaseserver.Client }

func (l livez) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Query().Has("watch") {
		return httptest.NewRecorder().Result(), nil
	}
	r = r.Clone(r.Context())
	r.URL.Path = "/leases/none"
	return l.Client.RoundTrip(r)
}

func (w *world) countRequest() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.requests++
	return w.requests
}

// admin returns a client of cluster 0 without faults or latency. No virtual time passes during its calls.
func (w *world) admin() coordinationv1client.LeaseInterface {
	return (&leaseserver.Client{Server: &w.api[0], Name: "admin"}).Leases(namespace)
}

func (w *world) createEmptyLease() {
	empty := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: electionName}}
	if _, err := w.admin().Create(w.t.Context(), empty, metav1.CreateOptions{}); err != nil {
		w.t.Errorf("creating an empty Lease: %v", err)
	}
}

func (w *world) labelLease() {
	lease, err := w.admin().Get(w.t.Context(), electionName, metav1.GetOptions{})
	if err == nil {
		metav1.SetMetaDataLabel(&lease.ObjectMeta, "seen", lease.ResourceVersion)
		_, err = w.admin().Update(w.t.Context(), lease, metav1.UpdateOptions{})
	}
	if err != nil {
		w.note("the Lease gets no label: %v", err)
	}
}

func (w *world) deleteLease() {
	if err := w.admin().Delete(w.t.Context(), electionName, metav1.DeleteOptions{}); err != nil {
		w.t.Errorf("deleting the Lease: %v", err)
	}
}

// readWrites copies the versions of the Leases into the history. The timeline gets mere renewals only if it is verbose.
func (w *world) readWrites() {
	for cluster := range w.api {
		var last write
		for _, stored := range w.api[cluster].Writes() {
			next := write{at: stored.At.Sub(w.begin), by: stored.By}
			if stored.Lease != nil {
				next.holder = ptr.Deref(stored.Lease.Spec.HolderIdentity, "")
				next.duration = time.Duration(ptr.Deref(stored.Lease.Spec.LeaseDurationSeconds, 0)) * time.Second
			}
			if stored.Lease != nil && stored.Lease.Spec.RenewTime != nil {
				next.sent = stored.Lease.Spec.RenewTime.Sub(w.begin)
			}
			if w.verbose || next.holder != last.holder || next.duration != last.duration {
				w.noteAt(next.at, fmt.Sprintf("%s writes the Lease: holder %q for %v", next.by, next.holder, next.duration))
			}
			w.writes[cluster], last = append(w.writes[cluster], next), next
		}
	}
}
