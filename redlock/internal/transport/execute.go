package transport

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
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
func (s *sender) execute(commands []*Command) {
	ctx := s.contexts.forBatch(commands)
	s.health.noteSend()
	if s.ReplicaAcks > 0 && slices.ContainsFunc(commands, func(c *Command) bool { return c.Replicated }) {
		s.executeAndWait(ctx, commands)
		return
	}
	single, isProcessor := s.client.(Processor)
	p, isPipeliner := s.client.(pipeliner)
	if !isProcessor || !isPipeliner || s.clientBatches || len(commands) == 1 && commands[0].ttl == nil {
		for _, c := range commands {
			s.executeOne(ctx, single, c)
		}
		return
	}
	pipe := s.pipelineOf(ctx, p, commands)
	_, err := pipe.Exec(ctx)
	for _, c := range commands {
		s.complete(c, err)
	}
}

func (s *sender) pipelineOf(ctx context.Context, p pipeliner, commands []*Command) redis.Pipeliner {
	pipe := p.Pipeline()
	for _, c := range commands {
		_ = pipe.Process(ctx, noRetry{c.cmd})
		if c.ttl != nil {
			_ = pipe.Process(ctx, noRetry{c.ttl})
		}
	}
	return pipe
}

func (s *sender) executeOne(ctx context.Context, node Processor, c *Command) {
	if node == nil {
		v, err := c.runOnBasicNode(ctx, s.client)
		if err = withoutToken(err, c.secret); err != nil && !errors.Is(err, redis.Nil) && !IsPermanent(err) {
			err = Uncertain(err)
		}
		s.deliver(c, v, err)
		return
	}
	err := node.Process(ctx, noRetry{c.cmd})
	if c.ttl != nil && errors.Is(c.cmd.Err(), redis.Nil) {
		_ = node.Process(ctx, noRetry{c.ttl})
	}
	s.complete(c, err)
}

// complete passes on the reply to c, or sends c again: a script that the server does not know, in full; a command whose
// connection broke, over another one. The error is that of the whole batch.
func (s *sender) complete(c *Command, batchErr error) {
	v, err := c.cmd.Result()
	if err == nil && v == nil {
		err = batchErr // a hook of the client ended the batch without an answer
	}
	switch {
	case c.script != nil && hasCode(err, "NOSCRIPT"):
		c.cmd, c.script = evalCommand(c.script, c.cmd), nil
	case err != nil && isBrokenConnection(err) && s.takeRepeat(c, err):
		c.cmd.SetVal(nil)
		c.cmd.SetErr(nil)
	default:
		s.deliver(c, v, err)
		return
	}
	c.markUnsent()
	s.submit(c)
}

func (s *sender) deliver(c *Command, v any, err error) {
	if errors.Is(err, redis.Nil) {
		v, err = nil, nil
	}
	isAnswer := err == nil || IsReply(err)
	s.health.noteResult(isAnswer)
	if !isAnswer {
		s.last.Store(unanswered)
	} else if s.last.Swap(answered) != answered {
		s.OnRecovery()
	}
	if err != nil {
		if !IsReply(err) {
			s.onNoAnswer()
		}
		if _, ok := s.client.(clusterClient); ok && hasCode(err, "MOVED") {
			err = errRedirected
			s.onNoAnswer()
		}
		if isDemoted(err) {
			s.discardIdle()
		}
		err = withoutToken(err, c.secret)
	}
	if c.Again != nil && c.Again(c, v, err) {
		c.markUnsent()
		s.submit(c)
		return
	}
	c.reply(v, err)
}

// sendContexts makes the contexts under which commands are sent. They last for one OperationTimeout at least, as long
// as a caller waits for an answer, and end when the Manager is closed. Batches that are sent within half an
// OperationTimeout share one.
type sendContexts struct {
	timeout   time.Duration
	parent    context.Context
	cancelAll context.CancelFunc

	mu        sync.Mutex
	shared    context.Context
	cancel    context.CancelFunc // of shared; never called, because shared has a timeout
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
		s.shared, s.cancel = context.WithTimeout(s.parent, s.timeout+s.timeout/2)
		s.createdAt = now
	}
	if len(commands) != 1 || commands[0].Ctx == nil {
		return s.shared
	}
	c := commands[0]
	c.sendContext = valueContext{s.shared, c.Ctx}
	return &c.sendContext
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
