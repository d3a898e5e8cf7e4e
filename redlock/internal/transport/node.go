// Package transport sends commands to one Redis through a go-redis client, in shared pipelines, and says what their errors prove.
package transport

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// Client is what every client must have. Other methods are used where they exist.
type Client interface {
	SetNX(ctx context.Context, key string, value wire.Arg, expiration time.Duration) *redis.BoolCmd
	Eval(ctx context.Context, script string, keys []string, args ...wire.Arg) *redis.Cmd
}

// clusterClient is a Cluster client. Its pipelines wait for the slowest primary that they use, so each primary has its
// own sender, and a dead one does not delay the others.
type clusterClient interface {
	MasterForKey(ctx context.Context, key string) (*redis.Client, error)
}

// autoPipeliner is the *redis.AutoPipeliner of newer versions of go-redis.
type autoPipeliner interface{ IsBlocking() bool }

// Options are what a Node needs of its owner. None of the functions may block.
type Options struct {
	Timeout     time.Duration     // Timeout applies to each command.
	ReplicaAcks int               // Replicated commands wait for so many replicas, which needs CanWait.
	Closing     context.Context   // Idle goroutines end with this context.
	Spawn       func(func()) bool // Spawn starts a goroutine, or reports false.
	ErrClosed   error             // ErrClosed says why Spawn reports false.
	OnNoAnswer  func()            // OnNoAnswer is called when a command got no answer.
	OnRecovery  func()            // OnRecovery is called for the first answer, and for the first after each failure to answer.
}

// Node is one logical Redis. It is safe for concurrent use.
type Node struct {
	Options
	client   Client
	cluster  clusterClient // cluster is nil unless client is a Cluster client.
	contexts *sendContexts
	sender   *sender
	health   health

	scriptsWork atomic.Bool
	infoRefusal atomic.Pointer[infoRefusal]

	mu      sync.Mutex
	senders map[*redis.Client]*sender // Each primary of a Cluster has its own sender.
}

// New returns a Node that uses client.
func New(client Client, o Options) *Node {
	n := &Node{Options: o, client: client, contexts: newSendContexts(o.Timeout)}
	n.cluster, _ = client.(clusterClient)
	n.sender = n.newSender()
	return n
}

// Close cancels the contexts of the commands that are in flight.
func (n *Node) Close() { n.contexts.cancelAll() }

// Submit queues c. It does not block.
func (n *Node) Submit(c *Command) {
	if n.cluster == nil {
		n.sender.submit(c)
		return
	}
	ok := n.Spawn(func() { n.route(c.key()).submit(c) })
	if !ok {
		reject(errors.Join(errNotSent, n.ErrClosed), c)
	}
}

// route returns the sender for a key of a Cluster. If its primary did not answer the last command, the Cluster may have failed over
// since the reload that followed. Then route waits for another reload, whose end the client does not tell.
func (n *Node) route(key string) *sender {
	to := n.senderFor(key)
	for end := time.Now().Add(n.Timeout / 2); to.last.Load() == unanswered && time.Now().Before(end); to = n.senderFor(key) {
		if n.reloadState(); !backoff.Sleep(n.Closing, n.Timeout/20) {
			break
		}
	}
	return to
}

// IsCluster reports whether the node has several primaries.
func (n *Node) IsCluster() bool { return n.cluster != nil }

// PrimaryOf returns the primary of a Cluster that has key. It returns nil if the primary is unknown, or if the node is not a Cluster. The
// client may have to ask the Cluster for its slots.
func (n *Node) PrimaryOf(key string) (primary *redis.Client) {
	if n.cluster != nil {
		primary, _ = n.cluster.MasterForKey(n.contexts.forBatch(nil), key)
	}
	return primary
}

// onNoAnswer is called when a command got no answer. Another server may have taken the place of the node.
func (n *Node) onNoAnswer() {
	n.reloadState()
	n.OnNoAnswer()
}

// reloadState makes a Cluster client ask for the primaries, in the background. By itself it does so once a minute.
func (n *Node) reloadState() {
	if r, ok := n.client.(interface{ ReloadState(context.Context) }); ok {
		r.ReloadState(context.Background())
	}
}

func (n *Node) newSender() *sender {
	s := &sender{
		Node: n, capacity: maxInFlight, maxBatch: maxBatch, maxSpacing: max(n.Timeout/2, minSpacing),
		more: make(chan bool, maxInFlight),
	}
	switch c := n.client.(type) {
	case autoPipeliner:
		s.clientBatches, s.capacity, s.maxBatch = true, maxInFlightUnbatched, 1
	case *redis.Client:
		s.capacity, s.pooled = batchesOver(c), c
	}
	s.sendBatchesFunc = s.sendBatches
	context.AfterFunc(n.Closing, s.endIdle)
	return s
}

// senderFor returns the sender to the primary of a Cluster that has key.
func (n *Node) senderFor(key string) *sender {
	primary := n.PrimaryOf(key)
	if primary == nil {
		return n.sender
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.senders[primary]
	if s == nil {
		if n.senders == nil || len(n.senders) > 1000 { // Most of so many senders belong to primaries that have left the Cluster.
			n.senders = make(map[*redis.Client]*sender)
		}
		s = n.newSender()
		s.capacity, s.primary, s.pooled = batchesOver(primary), primary, primary
		n.senders[primary] = s
	}
	return s
}

// batchesOver returns how many batches may be in flight over the pool of c. The other half of the connections is left
// to other users of the client, and no batch has to wait for a connection.
func batchesOver(c *redis.Client) int { return min(max(c.Options().PoolSize/2, 1), maxInFlight) }

// CanProcess reports whether the client can send any command, and can be kept from repeating it.
func (n *Node) CanProcess() bool {
	_, ok := n.client.(Processor)
	return ok
}

// SentOnce reports whether the reply to c is that of its only copy. Only the Handler of c may call it.
func (n *Node) SentOnce(c *Command) bool { return n.CanProcess() && !c.Repeated() }

// CheckScripts runs a script that does nothing. It calls then with nil, or with
// the reason why scripts do not run there. A plain acquisition needs no script, but without scripts its lease could be
// neither renewed nor released. The script names the key of the lease, because proxies and Clusters choose the server
// by it, and ACLs check it.
func (n *Node) CheckScripts(ctx context.Context, key any, then func(err error)) {
	c := &Command{Ctx: ctx, form: byText, script: &wire.Script{Text: "return 1"}, keys: 1, args: []wire.Arg{key}}
	c.Handler = HandlerFunc(func(_ *Command, _ any, err error) {
		switch {
		case err == nil:
			n.scriptsWork.Store(true)
		case IsForbidden(err) || IsReply(err) && !isRefusal(err):
			err = scriptCheckError{fmt.Errorf("scripts, which renew and release leases, do not run there: %w", err)}
		default:
			err = scriptCheckError{err}
		}
		then(err)
	})
	n.Submit(c)
}

// ScriptsWork reports whether CheckScripts has succeeded.
func (n *Node) ScriptsWork() bool { return n.scriptsWork.Load() }
