package httpapi

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

func TestHealthMetrics(t *testing.T) {
	members := []nodeapi.View{{NodeID: 1, Healthy: true}, {NodeID: 2}}
	for name, c := range map[string]struct {
		status nodeapi.Status
		has    []string
		lacks  string
	}{
		"leader": {nodeapi.Status{NodeID: 1, Leader: 1, Ready: true, Members: members},
			[]string{"leading 1", `member_healthy{member="1"} 1`, `member_healthy{member="2"} 0`}, `problem{part="serving"} 1`},
		"follower": {nodeapi.Status{NodeID: 2, Leader: 1, Ready: true, Members: members}, []string{"has_leader 1", "leading 0"}, "member_healthy"},
		"alone":    {nodeapi.Status{NodeID: 2}, []string{"has_leader 0", `problem{part="serving"} 1`}, "leading 1"},
		"failed": {nodeapi.Status{NodeID: 1, Leader: 1, Ready: true, Fault: "diverged", Members: members},
			[]string{"has_leader 0", `problem{part="serving"} 1`}, "member_healthy"},
		"reader": {nodeapi.Status{Ready: true}, []string{`problem{part="serving"} 0`}, "has_leader"},
		"damage": {nodeapi.Status{Damaged: []nodeapi.Damage{{What: "file"}, {What: "object"}, {What: "upload"}}},
			[]string{"damaged_copies 2"}, `problem{part="tier"} 1`},
	} {
		r := newTestServer(t, nil)
		r.model.mu.Lock()
		r.model.status = c.status
		r.model.mu.Unlock()
		text := r.get("/metrics/prometheus").wantStatus(t, 200).body
		for _, line := range c.has {
			if !strings.Contains(text, "\nscribe_health_"+line+"\n") {
				t.Errorf("%s: missing %s", name, line)
			}
		}
		if strings.Contains(text, "\nscribe_health_"+c.lacks) {
			t.Errorf("%s: unexpected %s", name, c.lacks)
		}
	}
}
