package controllerdemo

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/redis/go-redis/v9"
)

// store is a resource that refuses stale writes: it stores the highest epoch with each write, and refuses a lower one in the same
// atomic step. In a database, use UPDATE ... WHERE last_epoch <= $epoch.
type store struct {
	client redis.Cmdable
	key    string
}

var errStale = errors.New("refused: the store has seen a higher epoch")

// Epochs are compared as strings, first by length, because Lua's numbers are exact only up to 2^53. The script is sent in full,
// because calling it by its digest needs SHA-1, which strict FIPS mode forbids.
const writeScript = `
local last = redis.call('HGET', KEYS[1], 'epoch') or '0'
if #ARGV[1] < #last or (#ARGV[1] == #last and ARGV[1] < last) then return last end
redis.call('HSET', KEYS[1], 'epoch', ARGV[1], 'value', ARGV[2])
return ''`

// write stores value under epoch. It returns an error that is errStale if the store has accepted a higher one.
func (s *store) write(ctx context.Context, epoch uint64, value string) error {
	last, err := s.client.Eval(ctx, writeScript, []string{s.key}, strconv.FormatUint(epoch, 10), value).Text()
	if err != nil {
		return err
	}
	if last != "" {
		return fmt.Errorf("epoch %d: %w: %s", epoch, errStale, last)
	}
	return nil
}

// read returns the highest epoch that has written, or 0, and the last value.
func (s *store) read(ctx context.Context) (epoch uint64, value string, err error) {
	fields, err := s.client.HGetAll(ctx, s.key).Result()
	if err != nil || fields["epoch"] == "" {
		return 0, "", err
	}
	epoch, err = strconv.ParseUint(fields["epoch"], 10, 64)
	return epoch, fields["value"], err
}
