//go:build kind

package kind

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/e2e-framework/pkg/envconf"
	"sigs.k8s.io/e2e-framework/pkg/features"
)

// sidecarSite runs the Pods of examples/sidecar: three, each with a sidecar.
type sidecarSite interface {
	// start starts the Pods and Redis.
	start(ctx context.Context) error
	// cluster returns the API server, and the namespace of the Pods.
	cluster() (kubernetes.Interface, string)
	// ask returns the answer of a Pod's sidecar to GET /.
	ask(ctx context.Context, pod string) ([]byte, error)
	// stop deletes a Pod, which is replaced.
	stop(ctx context.Context, pod string) error
	// kill ends the sidecar of a Pod with SIGKILL, and returns when it had ended. The sidecar is restarted.
	kill(ctx context.Context, pod string) (time.Time, error)
	// close removes everything.
	close(ctx context.Context) error
}

// TestServiceSelectsOnlyTheLeader follows the endpoints of the Service of examples/sidecar, which the cluster's controller
// creates, while its leader is deleted and killed.
func TestServiceSelectsOnlyTheLeader(t *testing.T) {
	sideBySide(t)
	s := &service{sidecarSite: newSidecarSite(t)}
	feature := features.New("service").
		Assess("three Pods start", s.step(s.begins)).
		Assess("the leader's Pod is deleted", s.step(s.deleted)).
		Assess("the leader's sidecar is killed", s.step(s.killed)).
		Teardown(func(ctx context.Context, t *testing.T, _ *envconf.Config) context.Context {
			s.unfollow()
			if err := s.close(context.WithoutCancel(ctx)); err != nil {
				t.Error(err)
			}
			return ctx
		}).
		Feature()
	environment.Test(t, feature)
}

// service is the Service that selects the leader.
type service struct {
	sidecarSite
	endpoints
	leader status
}

// status is the answer of a sidecar.
type status struct {
	Identity, State string
	Epoch           uint64
}

func (s *service) step(do func(ctx context.Context) error) features.Func {
	return func(ctx context.Context, t *testing.T, _ *envconf.Config) context.Context {
		t.Helper()
		bounded, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		if err := do(bounded); err != nil {
			t.Fatal(err)
		}
		if err := s.checkOnlyOne(); err != nil {
			t.Fatal(err)
		}
		return ctx
	}
}

func (s *service) begins(ctx context.Context) error {
	if err := s.start(ctx); err != nil {
		return err
	}
	if err := s.follow(s.cluster()); err != nil {
		return err
	}
	return s.next(ctx)
}

func (s *service) deleted(ctx context.Context) error {
	asked := time.Now()
	if err := s.stop(ctx, s.leader.Identity); err != nil {
		return err
	}
	if err := s.next(ctx); err != nil {
		return err
	}
	figures.add("service", "deletion of the leader: until the Service leads to the next", time.Since(asked))
	return nil
}

func (s *service) killed(ctx context.Context) error {
	killed, err := s.kill(ctx, s.leader.Identity)
	if err != nil {
		return err
	}
	if err := s.next(ctx); err != nil {
		return err
	}
	figures.add("service", "SIGKILL of the leader's sidecar: until the Service leads to the next, the TTL is 15s", time.Since(killed))
	return nil
}

// next waits until the Service selects a Pod that leads with a higher epoch than the last leader.
func (s *service) next(ctx context.Context) error {
	for {
		if ready := s.ready(); len(ready) == 1 {
			var st status
			answer, err := s.ask(ctx, ready[0])
			if err == nil {
				err = json.Unmarshal(answer, &st)
			}
			if err == nil && st.State == "leading" && st.Identity == ready[0] && st.Epoch > s.leader.Epoch {
				s.leader = st
				return nil
			}
		}
		if err := sleep(ctx, 10*time.Millisecond); err != nil {
			return fmt.Errorf("the Service leads to %q, and not to one that leads after epoch %d: %w", s.ready(), s.leader.Epoch, err)
		}
	}
}
