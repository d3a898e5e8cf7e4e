package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"sync"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/election"
)

const namespace, name = "shop", "counter" // of the election

// replica answers HTTP requests that only the leader may answer: itself while it leads, and through the leader otherwise.
type replica struct {
	id      string
	addr    string
	forward http.Handler

	// epoch is that of the current term, 0 while this replica does not lead. A request is answered under the read lock, so the
	// term does not end before it is.
	mu    sync.RWMutex
	epoch uint64

	stop func() error // hands over, then stops serving
}

// answer is the leader's response.
type answer struct {
	Leader string `json:"leader"`
	Epoch  uint64 `json:"epoch"`
}

func (r *replica) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	switch {
	case r.answerAsLeader(w):
	case isForwarded(req):
		w.WriteHeader(http.StatusMisdirectedRequest) // nothing was done: the other replica can ask the next leader
	default:
		r.forward.ServeHTTP(w, req)
	}
}

// answerAsLeader reports false, and does nothing, when this replica does not lead.
func (r *replica) answerAsLeader(w http.ResponseWriter) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if r.epoch == 0 {
		return false
	}
	time.Sleep(time.Millisecond) // the work, which should carry the epoch wherever it writes
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer{r.id, r.epoch})
	return true
}

// lead runs during a term. It returns when all requests of the term have been answered; the lease is kept until then.
func (r *replica) lead(ctx context.Context) {
	epoch, _ := election.EpochFrom(ctx)
	r.setEpoch(epoch)
	<-ctx.Done()
	r.setEpoch(0)
}

func (r *replica) setEpoch(epoch uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.epoch = epoch
}

// startReplica serves on an address of its own, and takes part in the election.
func startReplica(id, redisAddr string) (*replica, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	r := &replica{id: id, addr: listener.Addr().String()}
	leases, err := connect.To(redisAddr)
	if err != nil {
		return nil, err
	}
	elector, err := election.New(election.Config{
		Manager:         leases.Manager,
		Namespace:       namespace,
		Name:            name,
		Identity:        id,
		Advertise:       r.addr, // in a cluster: the address of the Pod
		ReleaseOnCancel: true,
		Callbacks:       leaderelection.LeaderCallbacks{OnStartedLeading: r.lead, OnStoppedLeading: func() {}},

		// A leader learns of a request to step down from its next renewal. The default is 2s.
		RetryPeriod: time.Second,
	})
	if err != nil {
		return nil, err
	}
	watching, endWatch := context.WithCancel(context.Background())
	r.forward = newForwarder(id, election.Watch(watching, leases.Manager, namespace, name))
	server := &http.Server{Handler: r, ErrorLog: log.New(io.Discard, "", 0)}
	campaign, handOver := context.WithCancel(context.Background())
	ended := make(chan error, 2)
	go func() { ended <- elector.Run(campaign) }()
	go func() { ended <- server.Serve(listener) }()

	r.stop = sync.OnceValue(func() error {
		defer leases.Close()
		defer endWatch()
		handOver()
		err := <-ended
		time.Sleep(drainPeriod) // others may still forward to us: we answer that we do not lead
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		err = errors.Join(err, server.Shutdown(ctx))
		if served := <-ended; !errors.Is(served, http.ErrServerClosed) {
			err = errors.Join(err, served)
		}
		return err
	})
	return r, nil
}

// drainPeriod is how long a replica serves after it has handed over, until all replicas know the next leader. In a cluster the
// Pod also leaves its Service first, which takes a second or more.
const drainPeriod = 200 * time.Millisecond
