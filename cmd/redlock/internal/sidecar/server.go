package sidecar

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/web"
	"github.com/ndyakov/go-redlock/election"
)

func (s *Sidecar) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.serveStatus)
	mux.HandleFunc("GET /leader", s.serveLeader)
	mux.HandleFunc("OPTIONS /leader", s.serveLeader) // HAProxy checks with OPTIONS.
	mux.HandleFunc("GET /events", s.serveEvents)
	mux.Handle("POST /done", fromThisPod(s.serveDone))
	mux.Handle("POST /step-down", fromThisPod(s.serveStepDown))
	mux.HandleFunc("GET /healthz", s.serveHealth)
	mux.HandleFunc("GET /readyz", s.serveReady)
	mux.Handle("GET /metrics", promhttp.HandlerFor(s.cfg.Registry, promhttp.HandlerOpts{}))
	return mux
}

// fromThisPod refuses requests from other machines, and from web pages in a browser on this machine.
func fromThisPod(f http.HandlerFunc) http.Handler {
	return web.RequireLoopback(web.RequireLocalName(http.NewCrossOriginProtection().Handler(f)))
}

// status returns the Status of the board. It also checks the clock, because a process that was frozen may not have noticed a loss.
func (s *Sidecar) status() Status {
	st := s.board.read()
	if st.State != Following && !s.elector.IsLeader() {
		return Status{Identity: st.Identity, State: Following}
	}
	return st
}

func (s *Sidecar) serveStatus(w http.ResponseWriter, _ *http.Request) {
	respond(w, http.StatusOK, s.status())
}

// serveLeader returns 503 as soon as the term is going to end, so that clients send no new requests.
func (s *Sidecar) serveLeader(w http.ResponseWriter, _ *http.Request) {
	st := s.status()
	code := http.StatusServiceUnavailable
	if st.State == Leading {
		code = http.StatusOK
	}
	respond(w, code, st)
}

func respond(w http.ResponseWriter, code int, st Status) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(st) // Encode fails only if the client is gone.
}

func (s *Sidecar) serveEvents(w http.ResponseWriter, r *http.Request) {
	reader, err := roleOf(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	st, changes, ok := s.board.follow(reader)
	if !ok {
		http.Error(w, fmt.Sprintf("%d clients on other machines read the events already", maxRemote), http.StatusServiceUnavailable)
		return
	}
	defer s.board.unfollow(changes)
	if reader.mayWork() && !s.board.isProgram(reader) {
		s.logger.Info("A reader of /events is not taken for the program, so the sidecar stays in the election when it leaves: " +
			"the program should read /events?reader=program")
	}
	events := web.NewEvents(w)
	// The ticker fires twice per RetryPeriod, because a keep-alive is skipped if a renewal is late.
	alive := time.NewTicker(max(s.cfg.Election.RetryPeriod/2, time.Millisecond))
	defer alive.Stop()
	for sent := false; ; {
		if !sent && (st.State != Leading || s.canWarn()) {
			if events.Send(string(st.State), st) != nil {
				return
			}
			sent = true
		}
		select {
		case next, open := <-changes:
			if !open {
				return
			}
			st, sent = next, false
		case <-alive.C:
			if sent && (st.State == Following || s.canWarn()) && events.KeepAlive() != nil {
				return
			}
		case <-r.Context().Done():
			return
		}
	}
}

// canWarn reports whether readers that end their work after RenewDeadline without an event would still do so before the lease ends.
func (s *Sidecar) canWarn() bool {
	return time.Until(s.elector.ValidUntil()) >= s.cfg.Election.RenewDeadline
}

func (s *Sidecar) serveDone(w http.ResponseWriter, r *http.Request) {
	t := s.board.latestTerm()
	given := r.URL.Query().Get("epoch")
	if given != "" {
		epoch, err := strconv.ParseUint(given, 10, 64)
		if err != nil {
			http.Error(w, fmt.Sprintf("epoch is %q: it must be a number", given), http.StatusBadRequest)
			return
		}
		if t != nil && t.epoch != epoch {
			t = nil
		}
	}
	switch {
	case t == nil: // The term is over, or has never begun.
	case s.status().State == Leading:
		http.Error(w, "this candidate leads, and has not been told to stop: POST /step-down first", http.StatusConflict)
		return
	default:
		if given != "" { // A person would hardly type the epoch, so the request comes from the program.
			s.board.recordDone()
		}
		t.done()
	}
	w.WriteHeader(http.StatusNoContent)
}

// serveStepDown does not wait for the end of the term, because the request may come from the work that has to end first.
func (s *Sidecar) serveStepDown(w http.ResponseWriter, r *http.Request) {
	asked, cancel := context.WithCancel(r.Context())
	cancel()
	if err := s.elector.StepDown(asked); errors.Is(err, election.ErrNotLeading) {
		http.Error(w, "this candidate does not lead", http.StatusConflict)
		return
	}
	s.board.stop() // The state changes before the answer, so that POST /done can follow at once.
	w.WriteHeader(http.StatusAccepted)
}

func (s *Sidecar) serveHealth(w http.ResponseWriter, r *http.Request) {
	if err := s.elector.Check(r); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, "ok")
}

// serveReady answers 200 if Redis would grant the lease. The reason for a failure is only logged, because any client in the network may ask.
func (s *Sidecar) serveReady(w http.ResponseWriter, r *http.Request) {
	if err := s.cfg.Election.Manager.Probe(r.Context(), s.keys.Lease, s.keys.Epoch); err != nil {
		s.logger.V(1).Info("Not ready", "reason", err.Error())
		http.Error(w, "too few Redis nodes would grant the lease", http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, "ok")
}
