package settings

import (
	"errors"
	"fmt"
	"math"
	"strconv"
)

const PriorityUsage = "a `number` that says who should lead: a leader steps down for a higher one (default 0)"

// Priority is the value of --priority. Unlike pflag's integers it is always decimal, so that release 010 is higher than release 9.
type Priority int64

func (p *Priority) Set(text string) error {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return errors.New("write a whole number")
	}
	*p = Priority(n)
	return nil
}

func (p *Priority) String() string { return strconv.FormatInt(int64(*p), 10) }

func (p *Priority) Type() string { return "int" }

// Validate is not part of Set, whose error is not shown for a variable or the configuration file.
func (p *Priority) Validate() error {
	if *p < math.MinInt32 || *p > math.MaxInt32 {
		return fmt.Errorf("--priority is %d: it must be from %d to %d", *p, math.MinInt32, math.MaxInt32)
	}
	return nil
}
