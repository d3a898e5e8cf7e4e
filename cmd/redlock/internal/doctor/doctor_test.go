package doctor

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/connect"
)

func TestFindingNamesItsOwnNodeAmongEleven(t *testing.T) {
	c := &conn.Connection{Connection: new(connect.Connection)}
	for name := 'a'; name <= 'k'; name++ {
		c.Nodes = append(c.Nodes, conn.Node{Name: fmt.Sprintf("redis-%c", name)})
	}
	got := describe(c, []error{errors.New("redlock: node 1: it is a replica"), errors.New("redlock: node 10: it is a replica")})
	if want := []string{"redis-b: it is a replica", "redis-k: it is a replica"}; !slices.Equal(got, want) {
		t.Errorf("the findings are %q, want %q", got, want)
	}
}
