// Package terms judges the terms of one election, which a test has observed with one clock.
package terms

import (
	"errors"
	"fmt"
	"time"
)

// Term is the time in which one candidate has led under one epoch.
type Term struct {
	Who      string
	Epoch    uint64
	NoEpoch  bool      // it was elected with a Kubernetes Lease alone
	From, To time.Time // To is zero while it leads
}

// Check returns an error if two terms overlap, or an epoch does not grow. The terms are in the order of their beginnings.
func Check(all []Term) error {
	var errs []error
	for i := 1; i < len(all); i++ {
		switch before, t := all[i-1], all[i]; {
		case before.To.IsZero():
			errs = append(errs, fmt.Errorf("%s leads under epoch %d, and %s still does", t.Who, t.Epoch, before.Who))
		case before.To.After(t.From):
			errs = append(errs, fmt.Errorf("%s began to lead %v before %s had ended", t.Who, before.To.Sub(t.From), before.Who))
		}
	}
	return errors.Join(append(errs, CheckEpochs(all))...)
}

// CheckEpochs is Check for an election whose terms may overlap.
func CheckEpochs(all []Term) error {
	var before *Term
	for _, t := range all {
		if t.NoEpoch {
			continue
		}
		if before != nil && t.Epoch <= before.Epoch {
			return fmt.Errorf("%s leads under epoch %d, %s did before under epoch %d", t.Who, t.Epoch, before.Who, before.Epoch)
		}
		before = &t
	}
	return nil
}
