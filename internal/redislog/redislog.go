// Package redislog sends the lines of go-redis to the logger of an election, or of the command.
package redislog

import (
	"context"
	"fmt"
	"log"
	"os"
	"regexp"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/warning"
)

// go-redis has one logger for the process, and no mutex for it. So it is set before any client runs, and only its target changes.
// A call of redis.SetLogger in main comes later, and wins.
func init() {
	redis.SetLogger(redisLogger{log.New(os.Stderr, "redis: ", log.LstdFlags|log.Lshortfile)})
}

// redisLog is nil until SendTo is called.
var redisLog atomic.Pointer[redisTarget]

type redisTarget struct {
	logger logr.Logger

	// reportsOutages says that the election logs when Redis is away. go-redis would repeat that twice a second.
	reportsOutages bool
	outageLines    warning.Limit
}

// SendTo chooses the logger for all clients of this process.
func SendTo(logger logr.Logger, reportsOutages bool) {
	redisLog.Store(&redisTarget{logger: logger, reportsOutages: reportsOutages})
}

// aboutOutage matches the formats with which go-redis reports each failed attempt to reach a server.
var aboutOutage = regexp.MustCompile(`failed to dial|discarding bad PubSub connection|^sentinel: .*failed`)

type redisLogger struct {
	standard *log.Logger // Until SendTo is called, lines go where go-redis would write them.
}

func (l redisLogger) Printf(_ context.Context, format string, v ...any) {
	line := fmt.Sprintf(format, v...)
	if target := redisLog.Load(); target != nil {
		logger := target.logger
		if target.reportsOutages && aboutOutage.MatchString(format) {
			if !target.outageLines.Claim(format, time.Minute) {
				return
			}
			logger = logger.V(1)
		}
		logger.WithCallDepth(1).Info(line)
		return
	}
	_ = l.standard.Output(2, line)
}
