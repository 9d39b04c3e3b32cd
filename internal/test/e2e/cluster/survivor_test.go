package cluster

import (
	"encoding/binary"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestSurvivor kills all nodes and restarts one at a time. Each must serve the most recently
// acknowledged writes through every kind of stale read.
func TestSurvivor(t *testing.T) {
	t.Parallel() // mostly idle
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	lead := c.Leader()
	const keys = 20
	for i := range keys {
		lead.Put(fmt.Sprintf("k/%02d", i), fmt.Sprint("value ", i))
	}
	committed := lead.Status().CommitIndex
	for _, p := range c.Nodes {
		e2e.Eventually(t, func() string { // see docs/reference/format/wal.md
			b, err := os.ReadFile(filepath.Join(p.Dir, "COMMIT"))
			if err != nil || len(b) != 48 {
				return fmt.Sprintf("node %d: COMMIT has %d bytes: %v", p.ID, len(b), err)
			}
			if at := binary.LittleEndian.Uint64(b[24:]); at < committed {
				return fmt.Sprintf("node %d has recorded commit index %d, want %d", p.ID, at, committed)
			}
			return ""
		})
	}
	for _, p := range c.Nodes {
		p.Kill()
	}
	for _, p := range c.Nodes {
		p.Start()
		e2e.Eventually(t, func() string { // it is serving and has applied the known commits
			var st e2e.ClusterStatus
			if err := p.GetJSON("/cluster/status", &st); err != nil {
				return err.Error()
			}
			if st.AppliedIndex < committed {
				return fmt.Sprintf("node %d has applied entry %d, and %d was committed", p.ID, st.AppliedIndex, committed)
			}
			return ""
		})
		for i := range keys {
			key := url.PathEscape(fmt.Sprintf("k/%02d", i))
			p.Get("/v1/kv/" + key + "?consistency=stale").WantStatus(200).WantBody(fmt.Sprint("value ", i))
			p.Get("/v1/history/" + key + "?consistency=stale").WantStatus(200)
			p.Get("/verify/"+key+"?consistency=stale", "X-Scribe-Signature", "optional").WantStatus(200)
		}
		var list e2e.List
		p.Get("/v1/range?prefix=k/&consistency=stale").WantStatus(200).Decode(&list)
		if len(list.Entries) != keys {
			t.Errorf("node %d lists %d keys of %d", p.ID, len(list.Entries), keys)
		}
		p.Get("/v1/kv/never?consistency=stale").WantStatus(404)
		p.Kill()
	}
}
