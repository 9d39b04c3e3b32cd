package doctor

import (
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

func TestAdviceOnExpiry(t *testing.T) {
	paused := client.ExpiryStatus{Tenants: 3, Overdue: 1, IsPaused: true}
	stalled := client.ExpiryStatus{Tenants: 3, Overdue: 3, StalledUntil: time.Date(2037, 1, 2, 0, 0, 0, 0, time.UTC)}
	resume := []string{"scribe erase --replay", "scribe tenant list", "scribe tenant resume-expiry"}
	for name, c := range map[string]struct {
		expiry  client.ExpiryStatus
		list    *client.Checklist
		urgency Urgency
		want    []string // in this order
		wantNot string
	}{
		"on time":   {client.ExpiryStatus{Tenants: 3}, nil, OK, nil, "expiry"},
		"late":      {client.ExpiryStatus{Tenants: 3, Late: 1}, nil, Warning, []string{"late: 1", "tenant list"}, "resume"},
		"overdue":   {client.ExpiryStatus{Tenants: 3, Overdue: 2}, nil, Warning, []string{"3, overdue: 2", "tenant expire --all"}, "resume"},
		"stalled":   {stalled, nil, Warning, []string{"stalled", "2037-01-02"}, "expire --all"},
		"failover":  {paused, nil, Warning, resume, "expire --all"},
		"restore":   {paused, &client.Checklist{OriginalLost: true}, Warning, resume, "rehearsal"},
		"rehearsal": {paused, &client.Checklist{}, Notice, append([]string{"A rehearsal must not"}, resume...), "expire --all"},
	} {
		report := Diagnose(Facts{Nodes: []Node{{
			Health: &Health{Health: client.Health{Status: "ok", NodeID: 1, Leader: 1}},
			Status: &client.Status{NodeID: 1, ClusterID: "c", Leader: 1, Level: 8, Checklist: c.list, Expiry: &c.expiry},
		}}})
		rest := report.String()
		if report.Status != c.urgency || strings.Contains(rest, c.wantNot) {
			t.Errorf("%s: want %v without %q, got %v:\n%s", name, c.urgency, c.wantNot, report.Status, report)
		}
		for _, text := range c.want {
			var isFound bool
			_, rest, isFound = strings.Cut(rest, text)
			if !isFound {
				t.Errorf("%s: %q is missing or misplaced:\n%s", name, text, report)
			}
		}
	}
}
