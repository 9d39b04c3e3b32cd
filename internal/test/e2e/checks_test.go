package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestChecksAndWholeBatches sends checks through each member, and reads the batches back from a
// compacted segment after a crash.
func TestChecksAndWholeBatches(t *testing.T) {
	t.Parallel()
	c := formCluster(t, clusterOptions{})
	file := filepath.Join(t.TempDir(), "batch.json")
	batch := func(p *peer, code int, ops string) string {
		if err := os.WriteFile(file, []byte(ops), 0o600); err != nil {
			t.Fatal(err)
		}
		return p.cli(code, "batch", file)
	}
	asOf := c.nodes[0].put("start", "v").Seq
	for i, p := range c.nodes {
		check := fmt.Sprintf(`{"op":"check","prefix":"a/","unchanged_since":%d}`, asOf)
		if out := batch(p, 0, check); !strings.Contains(out, "all checks hold") {
			t.Errorf("only a check: %s", out)
		}
		ops := fmt.Sprintf(`{"op":"put","key":"a/%d","value":"v"},{"op":"put","key":"b","value":"v"},{"op":"put","key":"a/x","value":"v"},`, i)
		var r batchReceipt
		p.batch(`{"ops":[` + ops + check + `]}`).wantStatus(201).decode(&r)
		next := c.nodes[(i+1)%len(c.nodes)]
		next.batch(`{"ops":[`+check+`]}`).wantProblem(412, "precondition_failed")
		next.batch(`{"ops":[`+ops+check+`]}`).wantProblem(412, "precondition_failed")
		asOf = r.LastSeq
		p.seal()
	}
	p := c.nodes[0]
	p.compact()
	p.kill()
	p.start()
	c.awaitReady(p)
	lines := strings.Split(p.cli(0, "watch", "a/", "--whole-batches", "--from", "3", "--limit", "5", "--json"), "\n")
	for _, line := range lines {
		if len(lines) != 3 || strings.Count(line, `"count":3}`) != 2 {
			t.Fatalf("events: %q", lines)
		}
	}
}
