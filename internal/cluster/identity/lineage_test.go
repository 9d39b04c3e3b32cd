package identity

import (
	"strings"
	"testing"
)

func TestReplaced(t *testing.T) {
	failover := func(former, cluster string) *Failover { return &Failover{Former: former, Cluster: cluster, Head: 1} }
	for name, c := range map[string]struct {
		failovers []*Failover
		want      string
	}{
		"no failover":             {[]*Failover{nil}, ""},
		"two failovers":           {[]*Failover{failover("b", "c"), failover("a", "b")}, "b a"},
		"a recovery since":        {[]*Failover{nil, failover("a", "b")}, ""},
		"a recovery between":      {[]*Failover{failover("r", "c"), failover("a", "b")}, "r"},
		"a void failover, undone": {[]*Failover{{Former: "void", Cluster: "c"}, failover("c", "void"), failover("b", "c")}, "b"},
	} {
		if got := strings.Join(Replaced("c", c.failovers), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
