//go:build newest

package connect

import "testing"

func TestSentinelClientHasOnePool(t *testing.T) {
	t.Parallel()
	client := open(t, Config{}, "redis-sentinel://127.0.0.1:1?master_name=main").Nodes[0].Client
	if client.PoolStats().PipelineStats != nil {
		t.Error("pipelines have a pool of their own, so they cannot use the connection of single commands")
	}
}
