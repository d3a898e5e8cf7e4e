package transport

import (
	"context"
	"errors"
	"io"
	"reflect"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

// This file deals with connections that the client keeps in its pools although they are of no use.

const (
	// maxStale bounds the useless connections that are taken from a pool in a row.
	maxStale = 2 * maxInFlight

	// discardInterval bounds how often a primary that really has no replicas makes the client connect anew.
	discardInterval = time.Second
)

// watched is a command that records whether its arguments were read. If they were not, it cannot have been written.
type watched struct {
	noRetry
	read *atomic.Bool
}

func (w watched) Args() []any        { w.read.Store(true); return w.Cmd.Args() }
func (w watched) Clone() redis.Cmder { w.read.Store(true); return w.Cmd.Clone() }

// forClient returns c as the client gets it.
func (s *sender) forClient(c *Command) redis.Cmder {
	if !s.usesTLS() {
		return noRetry{c.cmd}
	}
	c.argsRead.Store(false)
	return watched{noRetry{c.cmd}, &c.argsRead}
}

func (s *sender) usesTLS() bool { return s.pooled != nil && s.pooled.Options().TLSConfig != nil }

// metClosedConnection reports whether c failed on a connection that the server had closed, before any of it was written. The pool
// skips such connections only without TLS. With TLS the client notices them later, and fails the command.
func (s *sender) metClosedConnection(c *Command, err error) bool {
	if err == nil || !s.usesTLS() || !errors.Is(err, io.EOF) {
		return false
	}
	// A hook may have read the arguments. For a pipeline, the error names the step before the write.
	return !c.argsRead.Load() || strings.Contains(err.Error(), "pipeline push drain")
}

// takeResend reports whether c may try another connection: once for each that was idle at its first failure, and a new one.
func (s *sender) takeResend(c *Command) bool {
	if c.resends == 0 {
		single, pipelined := idleConnections(s.pooled)
		c.maxResends = uint8(max(single, pipelined)) + 1
	}
	if c.resends == c.maxResends {
		return false
	}
	c.resends++
	return true
}

// idleConnections counts them in the two pools of c, up to maxStale.
func idleConnections(c *redis.Client) (single, pipelined uint32) {
	stats := *c.PoolStats()
	return min(stats.IdleConns, maxStale), min(PipelinePool(stats).IdleConns, maxStale)
}

// PipelinePool returns the counters of the separate pool for pipelines that newer versions of go-redis have.
func PipelinePool(stats redis.PoolStats) redis.PoolStats {
	field := reflect.ValueOf(stats).FieldByName("PipelineStats")
	if field.Kind() != reflect.Pointer || field.IsNil() || !field.Elem().CanConvert(reflect.TypeOf(stats)) {
		return redis.PoolStats{}
	}
	return field.Elem().Convert(reflect.TypeOf(stats)).Interface().(redis.PoolStats)
}

// discardIdle closes the idle connections to a server that may have been replaced. A proxy leads only new connections to the new
// primary. The client has no method for it, but closes a connection for which it cannot encode a command. Nothing is sent.
func (s *sender) discardIdle() {
	if s.pooled == nil || s.IsCluster() || s.pooled.Options().Addr == sentinelClientAddr {
		return // Cluster and Sentinel clients learn of a new primary
	}
	now, last := time.Now(), s.discarded.Load()
	if last != nil && now.Sub(*last) < discardInterval || !s.discarded.CompareAndSwap(last, &now) {
		return
	}
	ctx, cancel := context.WithTimeout(s.contexts.parent, s.Timeout/4) // a reply waits, and an empty pool would dial
	defer cancel()
	single, pipelined := idleConnections(s.pooled)
	for range single {
		_ = s.pooled.Process(ctx, noRetry{redis.NewCmd(ctx, "PING", unencodable{})})
	}
	for range pipelined {
		pipe := s.pooled.Pipeline()
		_ = pipe.Process(ctx, noRetry{redis.NewCmd(ctx, "PING", unencodable{})})
		_, _ = pipe.Exec(ctx)
	}
}

// sentinelClientAddr is the Addr in the options of every Sentinel client.
const sentinelClientAddr = "FailoverClient"

// unencodable is an argument that cannot be written. The hooks of the client see its error.
type unencodable struct{}

func (unencodable) MarshalBinary() ([]byte, error) {
	return nil, errors.New("redlock: closing an idle connection, because its server may no longer be the primary")
}
