package transport

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// This file sends a batch through the client, and passes on the replies.

type (
	// Processor is a client that can send any command.
	Processor interface {
		Process(ctx context.Context, cmd redis.Cmder) error
	}
	pipeliner interface {
		Pipeline() redis.Pipeliner
	}
)

// noRetry is a command that the client must not send again after an error. Otherwise the first copy could arrive late,
// long after the second one was answered and undone.
type noRetry struct{ *redis.Cmd }

func (noRetry) NoRetry() bool { return true }

// execute sends commands to the node, in a pipeline if there are several. It returns when they are answered.
func (s *sender) execute(commands []*Command, inReserve bool) {
	ctx := s.contexts.forBatch(commands)
	if inReserve {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.AnswerTimeout()*3/2)
		defer cancel()
	}
	s.health.recordSend()
	defer s.health.recordEndOfBatch()
	told, err := s.tellInfo(ctx, commands)
	if err != nil {
		s.failUnsent(commands, err)
		return
	}
	for _, c := range commands {
		c.render(ctx)
	}
	waits := s.ReplicaAcks > 0 && slices.ContainsFunc(commands, func(c *Command) bool { return c.Replicated })
	if waits || told != "" {
		s.executeAndCheck(ctx, commands, waits, told)
		return
	}
	single, isProcessor := s.client.(Processor)
	p, isPipeliner := s.client.(pipeliner)
	if !isProcessor || !isPipeliner || s.clientBatches || len(commands) == 1 && !commands[0].asksTTL {
		for _, c := range commands {
			s.executeOne(ctx, single, c)
		}
		return
	}
	pipe := p.Pipeline()
	appendCommands(ctx, pipe, commands)
	_, err = pipe.Exec(ctx)
	s.health.recordRoundTrip(commands[0].sentAt(), err)
	for _, c := range commands {
		s.complete(c, err)
	}
}

// executeAndCheck is execute with checks behind the commands. If waits is set, it asks whether the replicas have the commands. Unless told
// is "", it asks whether the server still has that identity.
func (s *sender) executeAndCheck(ctx context.Context, commands []*Command, waits bool, told string) {
	pipe, err := s.pipelineToServer()
	if err != nil {
		s.failUnsent(commands, err)
		return
	}
	appendCommands(ctx, pipe, commands)
	var info *redis.Cmd
	if told != "" {
		info = appendCommand(ctx, pipe, "INFO")
	}
	checkReplicas := func() error { return nil }
	if waits {
		checkReplicas = s.appendWait(ctx, pipe)
	}
	_, batchErr := pipe.Exec(ctx)
	s.health.recordRoundTrip(commands[0].sentAt(), batchErr)
	unconfirmed, changed := checkReplicas(), false
	if info != nil {
		now, _ := identityIn(info)
		changed = now != told
	}
	for _, c := range commands {
		if c.Replicated {
			c.unconfirmed = unconfirmed
		}
		if changed && c.NeedsInfo { // The script may have missed a failover.
			c.unconfirmed = errServerChanged
		}
		s.complete(c, batchErr)
	}
}

var errNoPrimary = errors.New("the client does not know which primary of the Cluster has the key")

// pipelineToServer returns a pipeline in which commands without a key go to the server of the others. It needs CanWait.
func (s *sender) pipelineToServer() (redis.Pipeliner, error) {
	switch {
	case s.primary != nil:
		return s.primary.Pipeline(), nil
	case s.IsCluster():
		return nil, errNoPrimary
	default:
		return s.client.(pipeliner).Pipeline(), nil
	}
}

// failUnsent ends commands that were not sent because of err.
func (s *sender) failUnsent(commands []*Command, err error) {
	for _, c := range commands {
		s.deliver(c, nil, errors.Join(errNotSent, err))
	}
}

func appendCommands(ctx context.Context, pipe redis.Pipeliner, commands []*Command) {
	for _, c := range commands {
		_ = pipe.Process(ctx, noRetry{c.cmd})
		if c.asksTTL {
			_ = pipe.Process(ctx, noRetry{c.ttl})
		}
	}
}

func appendCommand(ctx context.Context, pipe redis.Pipeliner, args ...wire.Arg) *redis.Cmd {
	cmd := redis.NewCmd(ctx, args...)
	_ = pipe.Process(ctx, noRetry{cmd})
	return cmd
}

func (s *sender) executeOne(ctx context.Context, node Processor, c *Command) {
	if node == nil {
		v, err := c.runOnBasicNode(ctx, s.client)
		s.health.recordRoundTrip(c.sentAt(), err)
		if c.NeedsInfo && hasCode(err, wire.NoInfo) {
			c.cmd.SetErr(err)
			s.complete(c, err)
			return
		}
		if err = withoutToken(err, c.secret()); err != nil && !errors.Is(err, redis.Nil) && !IsPermanent(err) {
			err = Uncertain(err)
		}
		s.deliver(c, v, err)
		return
	}
	err := node.Process(ctx, noRetry{c.cmd})
	s.health.recordRoundTrip(c.sentAt(), err)
	if c.asksTTL && errors.Is(c.cmd.Err(), redis.Nil) {
		_ = node.Process(ctx, noRetry{c.ttl})
	}
	s.complete(c, err)
}

// complete passes on the reply to c, or sends c again. A script that the server does not know is sent in full. A script that may not call
// INFO is sent with the answer to INFO. A command whose connection broke is sent over another connection. batchErr is the error of the
// whole batch.
func (s *sender) complete(c *Command, batchErr error) {
	v, err := c.cmd.Result()
	if err == nil && v == nil {
		err = batchErr // A hook of the client may have ended the batch without an answer.
	}
	switch {
	case c.form == byDigest && hasCode(err, "NOSCRIPT"):
		c.form = byText
	case c.NeedsInfo && hasCode(err, wire.NoInfo):
		s.recordInfoRefusal()
	case err != nil && isBrokenConnection(err) && s.takeRepeat(c, err):
	default:
		s.deliver(c, v, err)
		return
	}
	c.markUnsent()
	s.submit(c)
}

func (s *sender) deliver(c *Command, v any, err error) {
	switch {
	case !errors.Is(err, redis.Nil):
	case wire.IsFromSentinels(err): // This nil says nothing about the key, so the error must not wrap it.
		err = errors.New(err.Error() + " (a Sentinel does not know the master name: check the client's MasterName)")
	default:
		v, err = nil, nil
	}
	isAnswer := err == nil || IsReply(err)
	s.health.recordResult(isAnswer)
	if !isAnswer {
		s.last.Store(unanswered)
	} else if s.last.Swap(answered) != answered {
		s.OnRecovery()
	}
	if err != nil {
		if !IsReply(err) {
			s.onNoAnswer()
		} else if hidesRedirect(err) {
			s.reloadState()
		}
		if _, ok := s.client.(clusterClient); ok && hasCode(err, "MOVED") {
			err = errRedirected
			s.onNoAnswer()
		}
		if isDemoted(err) {
			s.discardIdle()
		}
		err = withoutToken(err, c.secret())
	}
	if c.Again != nil && c.Again(c, v, err) {
		c.markUnsent()
		s.submit(c)
		return
	}
	c.reply(v, err)
}

// sendContexts makes the contexts under which commands are sent. They last for as long as a late answer is of use, and end
// when the Manager is closed. Batches that are sent within half an OperationTimeout share one.
type sendContexts struct {
	timeout   time.Duration
	parent    context.Context
	cancelAll context.CancelFunc

	mu        sync.Mutex
	shared    context.Context
	cancel    context.CancelFunc // cancel belongs to shared. It is never called, because shared has a timeout.
	createdAt time.Time
}

func newSendContexts(timeout time.Duration) *sendContexts {
	s := &sendContexts{timeout: timeout}
	s.parent, s.cancelAll = context.WithCancel(context.Background())
	return s
}

// forBatch returns the context for commands that are sent together. A command that is sent alone has the values of its
// caller's context, for the hooks of the client.
func (s *sendContexts) forBatch(commands []*Command) context.Context {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := time.Now(); s.shared == nil || now.Sub(s.createdAt) > s.timeout/2 {
		s.shared, s.cancel = context.WithTimeout(s.parent, lateTimeout(s.timeout)+s.timeout/2)
		s.createdAt = now
	}
	if len(commands) != 1 || commands[0].Ctx == nil {
		return s.shared
	}
	return &valueContext{s.shared, commands[0].Ctx}
}

// valueContext is a context with the values of another one as well.
type valueContext struct {
	context.Context
	values context.Context
}

func (c *valueContext) Value(key any) any {
	if v := c.Context.Value(key); v != nil {
		return v
	}
	return c.values.Value(key)
}
