// Package sidecar takes part in an election for programs in other containers of the same Pod. They learn over HTTP when they
// lead.
//
//	GET  /           who leads, as JSON: see Status
//	GET  /leader     200 while this candidate leads, 503 otherwise: for a readiness probe or a load balancer
//	GET  /events     the Status now and at every change, as server-sent events that are named by Status.State
//	POST /done       report that the work has ended, so that the lease can be released
//	POST /step-down  end the term and let another candidate lead
//	GET  /healthz    200 while the sidecar works
//	GET  /readyz     200 while Redis would grant the lease
//	GET  /metrics    for Prometheus
//
// A program that reads /events begins its work at "leading", and ends it at "stopping" or "following". After "stopping" the lease is
// kept until the program sends POST /done or closes the stream, for Config.DoneTimeout at most. Readers on other machines do not count.
//
// The sidecar leaves the election while the program stays away, but not because somebody has looked at the events. A reader says
// which it is with ?reader=program or ?reader=observer. For those that do not, see attendance.
//
// The sidecar can be killed or frozen while the work runs. So the work must also end when the stream ends, or sends nothing for
// RenewDeadline. While this candidate leads, the stream sends something every RetryPeriod, but only if the lease is valid for at
// least another RenewDeadline. So the work ends before another candidate can lead.
package sidecar

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/web"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/podlabel"
)

// Config describes a sidecar. Election is required.
type Config struct {
	// Election is the candidate. Its Identity and durations must be set, LeaseDuration to no less than RenewDeadline and
	// RetryPeriod together; its Callbacks, OnLeader and Registerer must not.
	Election election.Config

	// DoneTimeout is how long a term that ends waits for the work to report its end, and for the label to be removed.
	DoneTimeout time.Duration

	// RequireReader keeps the sidecar out of the election until a program in its Pod reads the events.
	RequireReader bool

	// Label, if set, marks the Pod while it leads. It is removed before the lease is released.
	Label *podlabel.Label

	// Registry is what GET /metrics serves. The metrics of the election are added to it. Default: a new one.
	Registry *prometheus.Registry
}

func (c Config) validate() error {
	e := c.Election
	switch {
	case c.DoneTimeout < 0:
		return fmt.Errorf("sidecar: DoneTimeout is %v: it must not be negative", c.DoneTimeout)
	case e.Identity == "":
		return errors.New(`sidecar: Identity is "": other containers need it to know this candidate`)
	case e.LeaseDuration <= 0 || e.RenewDeadline <= 0 || e.RetryPeriod <= 0:
		return fmt.Errorf("sidecar: LeaseDuration is %v, RenewDeadline %v and RetryPeriod %v: all must be set",
			e.LeaseDuration, e.RenewDeadline, e.RetryPeriod)
	case e.Manager != nil && e.Manager.Validity(e.LeaseDuration) < e.RenewDeadline+e.RetryPeriod:
		return fmt.Errorf("sidecar: LeaseDuration is %v: it must exceed RenewDeadline, %v, and RetryPeriod, %v, "+
			"together, so that other containers learn of a loss in time", e.LeaseDuration, e.RenewDeadline, e.RetryPeriod)
	}
	return nil
}

// Sidecar is one candidate and its server.
type Sidecar struct {
	cfg     Config
	keys    candidate.Keys
	logger  logr.Logger
	elector *election.Elector
	board   *board
	label   *podlabel.Labeler // label is nil without Config.Label.
}

// New returns a sidecar, which does nothing before Run. An error names the field of cfg and its value.
func New(cfg Config) (_ *Sidecar, err error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if cfg.Registry == nil {
		cfg.Registry = prometheus.NewRegistry()
	}
	s := &Sidecar{
		cfg:    cfg,
		logger: cfg.Election.Logger.WithValues("identity", cfg.Election.Identity),
		board:  newBoard(cfg.Election.Identity, cfg.RequireReader),
	}
	if s.keys, err = candidate.NewKeys(cfg.Election.Namespace, cfg.Election.Name); err != nil {
		return nil, err
	}
	e := cfg.Election
	e.ReleaseOnCancel = true
	e.HealthCheck, e.FailureThreshold = s.checkHealth, failureThreshold
	e.Registerer = cfg.Registry
	e.OnLeader = s.observe
	e.Callbacks = leaderelection.LeaderCallbacks{
		OnStartedLeading: s.lead,
		OnStoppedLeading: s.stopped,
	}
	if s.elector, err = election.New(e); err != nil {
		return nil, err
	}
	if cfg.Label != nil {
		if s.label, err = podlabel.NewLabeler(*cfg.Label, s.elector.IsLeader, s.logger); err != nil {
			return nil, fmt.Errorf("sidecar: %w", err)
		}
	}
	return s, nil
}

// Run takes part in the election and serves HTTP on l until ctx ends, the work has ended, and the lease is released. It retries errors
// of Redis and the API server. It closes l.
func (s *Sidecar) Run(ctx context.Context, l net.Listener) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	serving, stopServing := context.WithCancel(context.WithoutCancel(ctx)) // The server must outlast the term.
	defer stopServing()

	var group sync.WaitGroup
	var serveErr error
	group.Go(func() {
		if serveErr = web.Serve(serving, l, s.handler()); serveErr != nil {
			stop(serveErr)
		}
	})
	if s.label != nil {
		group.Go(func() { s.label.Run(serving) })
	}
	err := s.elector.Run(ctx)
	stop(err)
	stopServing()
	group.Wait()
	return errors.Join(err, serveErr)
}

// observe is OnLeader. A leader with this candidate's identity may be an earlier process, or a sidecar with the same host name.
func (s *Sidecar) observe(l election.Leader) {
	if l.Identity == s.cfg.Election.Identity {
		if s.elector.IsLeader() { // lead announces this candidate's own term.
			return
		}
		s.logger.Info("Another process leads under this identity: unless it is an earlier one of this Pod, give each sidecar its own --identity",
			"epoch", l.Epoch)
		l.Identity += namesakeSuffix
	}
	s.board.observe(l)
}

// lead is OnStartedLeading. It returns when the work in other containers has ended, or DoneTimeout after it was told to end.
func (s *Sidecar) lead(ctx context.Context) {
	candidate.From(ctx).SetRemedy("let the program send POST /done when its work has ended, or lower --done-timeout")
	own := candidate.From(ctx).Holder()
	t := s.board.lead(ctx, election.Leader{
		Identity: own.HolderIdentity, Epoch: own.Epoch, Since: own.AcquireTime, Advertised: own.Advertised,
		Priority: own.Priority, Pinned: own.Pinned,
	})
	if t == nil { // No program was told to work, so none will report an end.
		return
	}
	defer t.done()
	s.label.Set(true)

	<-ctx.Done()
	if errors.Is(context.Cause(ctx), election.ErrLost) {
		s.board.end()
	} else {
		s.board.stop()
	}
	s.awaitEnd(t, s.label.Set(false))
}

// stopped is OnStoppedLeading. It is called after lead has returned, or at once when the lease is lost.
func (s *Sidecar) stopped() {
	s.board.end()
	s.label.Set(false)
}

// awaitEnd waits for the end of the work, and for the API server to confirm that the Pod's label is gone.
func (s *Sidecar) awaitEnd(t *term, unlabelled <-chan struct{}) {
	timeout := time.NewTimer(s.cfg.DoneTimeout)
	defer timeout.Stop()
	select {
	case <-t.ended.Done():
	case <-s.board.withoutReaders():
	case <-timeout.C:
		s.logger.Info("The work has not reported its end: releasing the lease anyway", "epoch", t.epoch, "timeout", s.cfg.DoneTimeout)
		return
	}
	select {
	case <-unlabelled:
	case <-timeout.C:
		s.logger.Info("The API server has not confirmed the removal of the Pod's label: releasing the lease anyway", "epoch", t.epoch, "timeout", s.cfg.DoneTimeout)
	}
}
