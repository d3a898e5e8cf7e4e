package inspect

import "testing"

func FuzzClusterNodesHaveTheirOwnServer(f *testing.F) {
	for _, text := range []string{"", "b2 10.0.0.2:6379@16379 slave a1 0 0 1 connected\n", "c3 :0@0 master,fail?,noaddr", "x myself"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		others := parseClusterNodes(text)
		if others.id != "" && !others.members[others.id] {
			t.Errorf("in %q, the server %q is no member", text, others.id)
		}
		all := parseClusterNodes(text + "\na1 10.0.0.1:6379@16379,host myself,master - 0 0 1 connected 0-16383\n")
		if others.members["a1"] = true; all.id != "a1" || len(all.members) != len(others.members) {
			t.Errorf("after %q, the Cluster is %+v", text, all)
		}
	})
}
