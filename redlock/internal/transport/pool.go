package transport

import (
	"context"
	"errors"
	"reflect"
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

// takeRepeat reports whether c, whose connection broke, may try another one. A pool does not notice that a server has closed a TLS
// connection, nor that a NAT has forgotten one while the process was frozen. So the connection has probably died while it was idle,
// and so have the others: c may try each of them, and a new one.
func (s *sender) takeRepeat(c *Command, err error) bool {
	switch {
	case c.Repeated():
	case isClosedByPeer(err):
		single, pipelined := s.idleConnections()
		c.maxRepeats = uint8(single+pipelined) + 1 // Each repeat may use either pool.
	case c.Retryable:
		c.maxRepeats = 1
	}
	return c.countRepeat()
}

// poolOwner is a client that counts its connections. A wrapper that embeds a client of go-redis is one too.
type poolOwner interface{ PoolStats() *redis.PoolStats }

// idleConnections counts the idle connections in each of the two pools of the client, up to maxStale.
func (s *sender) idleConnections() (single, pipelined uint32) {
	owner, isKnown := s.client.(poolOwner)
	if s.pooled != nil {
		owner, isKnown = s.pooled, true
	}
	if !isKnown {
		return 0, 0
	}
	stats := *owner.PoolStats()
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

// DiscardIdle is for a caller that has learned from a reply that the server is no primary.
func (n *Node) DiscardIdle() { n.sender.discardIdle() }

// discardIdle closes the idle connections to a server that may have been replaced. A proxy leads only new connections to the new
// primary. The client has no method for it, but closes a connection for which it cannot encode a command. Nothing is sent.
func (s *sender) discardIdle() {
	if s.pooled == nil || s.IsCluster() || IsSentinel(s.pooled.Options()) {
		return // Cluster and Sentinel clients learn of a new primary by themselves.
	}
	now, last := time.Now(), s.discarded.Load()
	if last != nil && now.Sub(*last) < discardInterval || !s.discarded.CompareAndSwap(last, &now) {
		return
	}
	// The timeout is short, because a reply waits for this function, and an empty pool would dial.
	ctx, cancel := context.WithTimeout(s.contexts.parent, s.Timeout/4)
	defer cancel()
	single, pipelined := s.idleConnections()
	for range single {
		_ = s.pooled.Process(ctx, noRetry{redis.NewCmd(ctx, "PING", unencodable{})})
	}
	for range pipelined {
		pipe := s.pooled.Pipeline()
		_ = pipe.Process(ctx, noRetry{redis.NewCmd(ctx, "PING", unencodable{})})
		_, _ = pipe.Exec(ctx)
	}
}

// IsSentinel reports whether o are the options of a client from redis.NewFailoverClient.
func IsSentinel(o *redis.Options) bool { return o != nil && o.Addr == "FailoverClient" }

// unencodable is an argument that cannot be written. The hooks of the client see its error.
type unencodable struct{}

func (unencodable) MarshalBinary() ([]byte, error) {
	return nil, errors.New("redlock: closing an idle connection, because its server may no longer be the primary")
}
