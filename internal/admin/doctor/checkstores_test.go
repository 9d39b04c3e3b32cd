package doctor

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
)

func TestAdviceForStores(t *testing.T) {
	const health = `{"status":"degraded","node_id":1,"role":"leader","leader":1,"code":"store_unavailable","detail":"about the archive",
		"conditions":[{"code":"store_unavailable","problem":"about the archive"},{"code":"key_store_unavailable","problem":"about the keys"}]}`
	for name, c := range map[string]struct {
		archive       client.StoreOwner
		isKeyReader   bool
		want, wantNot string
	}{
		"outage":        {client.StoreOwner{}, false, "scribe tier status", "store take"},
		"another owner": {client.StoreOwner{IsReader: true}, true, "scribe store take --endpoint", "--discard-former"},
		"newer archive": {client.StoreOwner{IsReader: true, SurplusEntries: 700, SurplusFrom: 12}, true, "--restore-from s3://archive", "store take"},
	} {
		c.archive.Kind, c.archive.Store = "archive", "s3://archive"
		n := Node{URL: "http://a:1", Status: &client.Status{ClusterID: "c", Stores: []client.StoreOwner{c.archive, {Kind: "keys", IsReader: c.isKeyReader}}}}
		if err := json.Unmarshal([]byte(health), &n.Health); err != nil {
			t.Fatal(err)
		}
		report := Diagnose(Facts{Nodes: []Node{n}}).String()
		if !strings.Contains(report, c.want) || strings.Contains(report, c.wantNot) || strings.Count(report, "about the") != 2 {
			t.Errorf("%s:\n%s", name, report)
		}
	}
}

// In a rehearsal, not even the evidence that doctor quotes may suggest a takeover.
func TestNoTakeoverBeforeDeclaration(t *testing.T) {
	const problem = "the archive belongs to another cluster; " + ownership.TakeAdvice
	health := fmt.Sprintf(`{"status":"degraded","node_id":1,"role":"leader","leader":1,"code":"store_unavailable","detail":%q,
		"conditions":[{"code":"store_unavailable","problem":%[1]q}]}`, problem)
	for _, isDeclared := range []bool{false, true} {
		n := Node{URL: "http://a:1", Status: &client.Status{ClusterID: "c", Stores: []client.StoreOwner{{Kind: "archive", IsReader: true}},
			Checklist: &client.Checklist{Cause: "restore", OriginalLost: isDeclared, Remaining: []string{"archive", "backup"}}}}
		if err := json.Unmarshal([]byte(health), &n.Health); err != nil {
			t.Fatal(err)
		}
		report := strings.Join(strings.Fields(Diagnose(Facts{Nodes: []Node{n}}).String()), " ")
		if strings.Contains(report, "store take") != isDeclared || strings.Contains(report, "--take-over") != isDeclared {
			t.Errorf("declared %t:\n%s", isDeclared, report)
		}
	}
}
