package output

import (
	"fmt"
	"time"
)

// Seconds is a duration that is shown in seconds.
type Seconds time.Duration

func (s Seconds) MarshalJSON() ([]byte, error) {
	return fmt.Appendf(nil, "%.3f", time.Duration(s).Seconds()), nil
}

func (s Seconds) String() string { return time.Duration(s).Round(100 * time.Millisecond).String() }
