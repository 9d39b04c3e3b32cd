package doctor

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestAdviceAfterRestore(t *testing.T) {
	const (
		healthy = `{"status":"ok","node_id":1,"role":"leader","leader":1}`
		reading = `{"status":"degraded","node_id":1,"role":"leader","leader":1,"code":"store_unavailable","detail":"another owner"}`
	)
	for name, c := range map[string]struct {
		health        string
		isLost        bool
		urgency       Urgency
		want, wantNot []string
	}{
		"undeclared": {healthy, false, Notice,
			[]string{"scribe disaster declare-lost", "A rehearsal must not", "scribe erase --replay", "scribe disaster done verifier-key", `"later"`},
			[]string{"store take", "--take-over", "upgrade confirm"}},
		"declared": {healthy, true, Warning,
			[]string{"scribe store take --endpoint", "scribe backup s3://backup --take-over --endpoint"}, []string{"declare-lost"}},
		"undeclared reader": {reading, false, Warning, []string{"declare-lost"}, []string{"store take", "--take-over"}},
		"declared reader":   {reading, true, Warning, []string{"scribe store take"}, []string{"declare-lost", "still belongs"}},
	} {
		list := &client.Checklist{Cause: "restore", Backup: "s3://backup", OriginalLost: c.isLost,
			Remaining: []string{"archive", "erasures", "backup", "verifier-key", "later"}}
		stores := []client.StoreOwner{{Kind: "archive", IsReader: c.health == reading}}
		n := Node{URL: "http://a:1", Status: &client.Status{ClusterID: "c", Stores: stores, Checklist: list}}
		testkit.NoError(t, json.Unmarshal([]byte(c.health), &n.Health))
		report := Diagnose(Facts{Nodes: []Node{n}})
		if report.Status != c.urgency {
			t.Errorf("%s: the status is %v:\n%s", name, report.Status, report)
		}
		for _, text := range c.want {
			if !strings.Contains(report.String(), text) {
				t.Errorf("%s: the report lacks %q:\n%s", name, text, report)
			}
		}
		for _, text := range c.wantNot {
			if strings.Contains(report.String(), text) {
				t.Errorf("%s: the report has %q:\n%s", name, text, report)
			}
		}
	}
}

// A pasted command must not take a placeholder for the name of a directory, because that backup would
// end the step while the real location still rejects the nightly job.
func TestUnknownBackupLocationIsAVariable(t *testing.T) {
	list := &client.Checklist{Cause: "recovery", OriginalLost: true, Remaining: []string{"backup"}}
	report := Diagnose(Facts{Nodes: []Node{{Health: &Health{Health: client.Health{Status: "ok", NodeID: 1, Leader: 1}},
		Status: &client.Status{NodeID: 1, ClusterID: "c", Leader: 1, Checklist: list}}}})
	if !strings.Contains(report.String(), "scribe backup $BACKUP --take-over") {
		t.Error(report)
	}
}

func TestBackupThroughFollowerEndsTheStep(t *testing.T) {
	var facts Facts
	for i, remaining := range [][]string{{"backup"}, {}} {
		id := uint64(i + 1)
		list := &client.Checklist{OriginalLost: true, Remaining: remaining}
		facts.Nodes = append(facts.Nodes, Node{Health: &Health{Health: client.Health{Status: "ok", NodeID: id, Leader: 1}},
			Status: &client.Status{NodeID: id, ClusterID: "c", Leader: 1, Checklist: list}})
	}
	if report := Diagnose(facts); report.Status != OK {
		t.Error(report)
	}
}
