package api

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestChecksAndWholeBatches sends checks through each member, and reads the batches back from a
// compacted segment after a crash.
func TestChecksAndWholeBatches(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	file := filepath.Join(t.TempDir(), "batch.json")
	batch := func(p *e2e.Peer, code int, ops string) string {
		if err := os.WriteFile(file, []byte(ops), 0o600); err != nil {
			t.Fatal(err)
		}
		return p.CLI(code, "batch", file)
	}
	asOf := c.Nodes[0].Put("start", "v").Seq
	for i, p := range c.Nodes {
		check := fmt.Sprintf(`{"op":"check","prefix":"a/","unchanged_since":%d}`, asOf)
		if out := batch(p, 0, check); !strings.Contains(out, "all checks hold") {
			t.Errorf("only a check: %s", out)
		}
		ops := fmt.Sprintf(`{"op":"put","key":"a/%d","value":"v"},{"op":"put","key":"b","value":"v"},{"op":"put","key":"a/x","value":"v"},`, i)
		var r e2e.BatchReceipt
		p.Batch(`{"ops":[` + ops + check + `]}`).WantStatus(201).Decode(&r)
		next := c.Nodes[(i+1)%len(c.Nodes)]
		next.Batch(`{"ops":[`+check+`]}`).WantProblem(412, "precondition_failed")
		next.Batch(`{"ops":[`+ops+check+`]}`).WantProblem(412, "precondition_failed")
		asOf = r.LastSeq
		p.Seal()
	}
	p := c.Nodes[0]
	p.Compact()
	p.Kill()
	p.Start()
	c.AwaitReady(p)
	lines := strings.Split(p.CLI(0, "watch", "a/", "--whole-batches", "--from", "3", "--limit", "5", "--json"), "\n")
	for _, line := range lines {
		if len(lines) != 3 || strings.Count(line, `"count":3}`) != 2 {
			t.Fatalf("events: %q", lines)
		}
	}
}
