package scenario

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/measure"
)

const (
	usualBound = time.Minute
	grace      = 10 * time.Second // for a child to report an error
)

// child is a process that measures one contender, one round per request.
type child struct {
	task    measure.Task
	cmd     *exec.Cmd
	stdin   io.WriteCloser // open as long as we live: its end is the child's
	stderr  bytes.Buffer
	turns   *json.Encoder
	replies *json.Decoder
}

// startChild returns a child that is ready for its first round.
func startChild(ctx context.Context, t measure.Task) (*child, error) {
	if t.Bound == 0 {
		t.Bound = usualBound
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	c := &child{task: t, cmd: exec.CommandContext(ctx, self, "measure")}
	c.cmd.Stderr = &c.stderr
	if c.stdin, err = c.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	stdout, err := c.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := c.cmd.Start(); err != nil {
		return nil, err
	}
	c.turns, c.replies = json.NewEncoder(c.stdin), json.NewDecoder(stdout)
	if _, err := c.ask(t); err != nil {
		return nil, c.fail(err)
	}
	return c, nil
}

func (c *child) round() (measure.Result, error) {
	result, err := c.ask(true)
	if err != nil {
		return result, c.fail(err)
	}
	return result, nil
}

func (c *child) ask(question any) (result measure.Result, err error) {
	kill := time.AfterFunc(c.task.Bound+grace, func() { _ = c.cmd.Process.Kill() })
	defer kill.Stop()
	if err := c.turns.Encode(question); err != nil {
		return result, err
	}
	err = c.replies.Decode(&result)
	return result, err
}

// fail ends a child that did not answer, and returns its output.
func (c *child) fail(err error) error {
	ended := c.end()
	if said := bytes.TrimSpace(c.stderr.Bytes()); len(said) > 0 {
		return errors.New(string(said))
	}
	return fmt.Errorf("the child process did not answer: %w", errors.Join(err, ended))
}

func (c *child) end() error {
	_ = c.stdin.Close()
	kill := time.AfterFunc(c.task.Bound+grace, func() { _ = c.cmd.Process.Kill() }) // many leaders take long to resign
	defer kill.Stop()
	return c.cmd.Wait()
}
