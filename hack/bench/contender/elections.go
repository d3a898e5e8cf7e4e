package contender

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/go-logr/logr"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/election"
)

// Candidate takes part in any number of elections, over connections of its own.
type Candidate interface {
	// Lead waits until it leads the election of that name, runs work, and resigns.
	Lead(ctx context.Context, name string, work Work) error
	Close() error
}

// Work is what a leader does. leads reports whether its term lasts.
type Work func(leads func() bool)

// OpenCandidate connects the contender of that name.
func OpenCandidate(name string, s Settings) (Candidate, error) {
	switch name {
	case OursElection:
		o, err := openOurs(name, s)
		return oursCandidate{o}, err
	case OursFenced, OursDelayed:
		o, err := openOurs(name, s)
		return lockCandidate{o}, err
	case Etcd:
		return openEtcd(s)
	case KubeLease:
		return openKube(s)
	}
	return nil, fmt.Errorf("no candidate is called %q", name)
}

// renewDeadline keeps the proportion of client-go's defaults.
func (s Settings) renewDeadline() time.Duration { return s.TTL * 2 / 3 }

type oursCandidate struct{ *ours }

func (c oursCandidate) Lead(ctx context.Context, name string, work Work) error {
	return election.Lead(ctx, election.Config{
		Manager: c.manager, Name: name, Identity: rand.Text(),
		LeaseDuration: c.settings.TTL, RenewDeadline: c.settings.renewDeadline(), RetryPeriod: c.settings.Renew,
	}, func(term context.Context) error {
		work(func() bool { return term.Err() == nil })
		return nil
	})
}

// lockCandidate leads by holding a lease.
type lockCandidate struct{ *ours }

func (c lockCandidate) Lead(ctx context.Context, name string, work Work) error {
	m := c.newLock(name)
	if err := m.Lock(ctx); err != nil {
		return err
	}
	work(m.Held)
	return m.Unlock(ctx)
}

// etcdCandidate has one session, and so one lease, for all its elections.
type etcdCandidate struct {
	session   *concurrency.Session
	campaigns chan struct{}
}

// etcdCampaigns bounds the campaigns in flight: a busy etcd fails many of 10 000 at once.
const etcdCampaigns = 500

func openEtcd(s Settings) (Candidate, error) {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{s.Addr}})
	if err != nil {
		return nil, err
	}
	session, err := concurrency.NewSession(client, concurrency.WithTTL(int(s.TTL.Seconds())))
	if err != nil {
		return nil, errors.Join(err, client.Close())
	}
	return etcdCandidate{session, make(chan struct{}, etcdCampaigns)}, nil
}

func (c etcdCandidate) Lead(ctx context.Context, name string, work Work) error {
	e := concurrency.NewElection(c.session, name)
	c.campaigns <- struct{}{} // those ahead end with the same context
	err := e.Campaign(ctx, rand.Text())
	<-c.campaigns
	if err != nil {
		return err
	}
	work(func() bool { return c.session.Ctx().Err() == nil })
	return e.Resign(ctx)
}

func (c etcdCandidate) Close() error {
	c.session.Orphan()
	return c.session.Client().Close()
}

type kubeCandidate struct {
	settings Settings
	client   *coordination.CoordinationV1Client
}

func openKube(s Settings) (Candidate, error) {
	client, err := coordination.NewForConfig(&rest.Config{
		Host: "https://" + s.Addr, BearerToken: s.Token, TLSClientConfig: rest.TLSClientConfig{CAFile: s.CAFile},
		ContentConfig: rest.ContentConfig{ContentType: runtime.ContentTypeProtobuf},
		QPS:           -1,                          // the default would renew only ten Leases in time
		Dial:          new(net.Dialer).DialContext, // otherwise all candidates share one connection
	})
	return kubeCandidate{s, client}, err
}

func (c kubeCandidate) Lead(ctx context.Context, name string, work Work) error {
	terms := make(chan context.Context, 1)
	e, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
		Lock: &resourcelock.LeaseLock{
			LeaseMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name},
			Client:    c.client, LockConfig: resourcelock.ResourceLockConfig{Identity: rand.Text()},
		},
		LeaseDuration: c.settings.TTL, RenewDeadline: c.settings.renewDeadline(), RetryPeriod: c.settings.Renew,
		ReleaseOnCancel: true,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(term context.Context) { terms <- term },
			OnStoppedLeading: func() {},
		},
	})
	if err != nil {
		return err
	}
	campaign, resign := context.WithCancel(logr.NewContext(ctx, logr.Discard()))
	ended := make(chan struct{})
	go func() { defer close(ended); e.Run(campaign) }()
	defer func() { resign(); <-ended }()
	select {
	case term := <-terms:
		work(func() bool { return term.Err() == nil })
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (kubeCandidate) Close() error { return nil }
