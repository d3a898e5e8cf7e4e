package terms

import (
	"fmt"
	"testing"
	"time"
)

func TestCheckFindsOverlapsAndEpochsThatDoNotGrow(t *testing.T) {
	led := func(who string, epoch uint64, from, to int64) Term {
		return Term{Who: who, Epoch: epoch, NoEpoch: epoch == 0, From: time.Unix(from, 0), To: time.Unix(to, 0)}
	}
	endless := Term{Who: "c", Epoch: 5, From: time.Unix(4, 0)}
	for _, c := range []struct {
		all  []Term
		want string
	}{
		{nil, "<nil>"},
		{[]Term{led("a", 1, 1, 2), led("b", 2, 2, 3), endless}, "<nil>"},
		{[]Term{led("a", 1, 1, 2), led("lease", 0, 2, 3), led("b", 2, 3, 4)}, "<nil>"},
		{[]Term{led("a", 1, 1, 3), led("b", 2, 2, 4)}, "b began to lead 1s before a had ended"},
		{[]Term{led("a", 1, 1, 9), led("lease", 0, 2, 3)}, "lease began to lead 7s before a had ended"},
		{[]Term{endless, led("b", 6, 8, 9)}, "b leads under epoch 6, and c still does"},
		{[]Term{led("a", 2, 1, 2), led("b", 2, 3, 4)}, "b leads under epoch 2, a did before under epoch 2"},
		{[]Term{led("a", 2, 1, 2), led("lease", 0, 2, 3), led("b", 1, 3, 4)}, "b leads under epoch 1, a did before under epoch 2"},
	} {
		if err := Check(c.all); fmt.Sprint(err) != c.want {
			t.Errorf("got %v, want %s", err, c.want)
		}
	}
}
