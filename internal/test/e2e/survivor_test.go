package e2e

import (
	"encoding/binary"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"testing"
)

// TestSurvivor kills all nodes and restarts one at a time. Each must serve the most recently
// acknowledged writes through every kind of stale read.
func TestSurvivor(t *testing.T) {
	t.Parallel() // mostly idle
	c := formCluster(t, clusterOptions{})
	lead := c.leader()
	const keys = 20
	for i := range keys {
		lead.put(fmt.Sprintf("k/%02d", i), fmt.Sprint("value ", i))
	}
	committed := lead.status().CommitIndex
	for _, p := range c.nodes {
		eventually(t, func() string { // see docs/reference/format/wal.md
			b, err := os.ReadFile(filepath.Join(p.dir, "COMMIT"))
			if err != nil || len(b) != 48 {
				return fmt.Sprintf("node %d: COMMIT has %d bytes: %v", p.id, len(b), err)
			}
			if at := binary.LittleEndian.Uint64(b[24:]); at < committed {
				return fmt.Sprintf("node %d has recorded commit index %d, want %d", p.id, at, committed)
			}
			return ""
		})
	}
	for _, p := range c.nodes {
		p.kill()
	}
	for _, p := range c.nodes {
		p.start()
		eventually(t, func() string { // it is serving and has applied the known commits
			var st clusterStatus
			if err := p.getJSON("/cluster/status", &st); err != nil {
				return err.Error()
			}
			if st.AppliedIndex < committed {
				return fmt.Sprintf("node %d has applied entry %d, and %d was committed", p.id, st.AppliedIndex, committed)
			}
			return ""
		})
		for i := range keys {
			key := url.PathEscape(fmt.Sprintf("k/%02d", i))
			p.get("/v1/kv/" + key + "?consistency=stale").wantStatus(200).wantBody(fmt.Sprint("value ", i))
			p.get("/v1/history/" + key + "?consistency=stale").wantStatus(200)
			p.get("/verify/" + key + "?consistency=stale").wantStatus(200)
		}
		var list list
		p.get("/v1/range?prefix=k/&consistency=stale").wantStatus(200).decode(&list)
		if len(list.Entries) != keys {
			t.Errorf("node %d lists %d keys of %d", p.id, len(list.Entries), keys)
		}
		p.get("/v1/kv/never?consistency=stale").wantStatus(404)
		p.kill()
	}
}
