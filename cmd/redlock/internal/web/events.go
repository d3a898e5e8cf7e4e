package web

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

// writeTimeout is the timeout of one write.
const writeTimeout = 5 * time.Second

// Events is a response of server-sent events. It must be used by one goroutine.
type Events struct {
	w       http.ResponseWriter
	control *http.ResponseController
}

// NewEvents begins a response of server-sent events.
func NewEvents(w http.ResponseWriter) *Events {
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // Without this header nginx buffers the events.
	return &Events{w: w, control: http.NewResponseController(w)}
}

// Send writes one event with data as JSON, and returns when it is on its way.
func (e *Events) Send(event string, data any) error {
	text, err := json.Marshal(data) // Marshal writes no line breaks, which would split the event.
	if err != nil {
		return err
	}
	return e.write("event: %s\ndata: %s\n\n", event, text)
}

// KeepAlive writes a comment, which clients ignore.
func (e *Events) KeepAlive() error { return e.write(":\n\n") }

func (e *Events) write(format string, args ...any) error {
	if err := e.control.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	if _, err := fmt.Fprintf(e.w, format, args...); err != nil {
		return err
	}
	return e.control.Flush()
}
