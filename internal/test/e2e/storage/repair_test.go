package storage

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestCorruptFollower corrupts one node's files in every way that its peers can repair. Reads
// through it must return the right value or an error, never a wrong value or 404, and the node must
// repair itself automatically.
func TestCorruptFollower(t *testing.T) {
	t.Parallel()
	// Without a block cache, every read goes to the file.
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: append(e2e.SmallFiles(), "SCRIBE_STORAGE_BLOCK_CACHE_BYTES=0")})
	values := make(map[string]string)
	for i := range 20 {
		key := fmt.Sprintf("k%02d", i)
		values[key] = fmt.Sprintf("value %d %s", i, hex.EncodeToString(e2e.Noise(32<<10, key)))
		c.Nodes[0].Put(key, values[key])
	}
	c.Nodes[0].Seal()
	c.AwaitAgreement(c.Nodes...)
	victim := c.Except(c.Leader())[0]
	rnd := rand.New(rand.NewPCG(5, 5))
	for _, v := range []struct {
		name    string
		corrupt func()
	}{
		{"bits flipped in a segment", func() {
			victim.Stop()
			name := e2e.GlobFiles(t, victim.Dir, "segments/*")[0]
			for range 20 {
				e2e.FlipBit(t, name, rnd.Int64N(e2e.FileSize(name)))
			}
			victim.Start()
		}},
		{"a segment cut short", func() {
			victim.Stop()
			if err := os.Truncate(e2e.GlobFiles(t, victim.Dir, "segments/*")[0], 1000); err != nil {
				t.Fatal(err)
			}
			victim.Start()
		}},
		{"all segments gone", func() {
			victim.Kill()
			for _, name := range e2e.GlobFiles(t, victim.Dir, "segments/*") {
				if err := os.Remove(name); err != nil {
					t.Fatal(err)
				}
			}
			victim.Start()
		}},
		{"the manifest corrupted", func() {
			victim.Kill()
			name := e2e.GlobFiles(t, victim.Dir, "MANIFEST")[0]
			e2e.FlipBit(t, name, e2e.FileSize(name)/2)
			victim.Start()
		}},
		{"every segment corrupted while the node runs", func() {
			for _, name := range e2e.GlobFiles(t, victim.Dir, "segments/*") {
				e2e.CorruptInPlace(t, name, rnd)
			}
		}},
	} {
		t.Logf("%s, at node %d", v.name, victim.ID)
		v.corrupt()
		c.ReadThrough(victim, values)
		c.AwaitReady(victim)
		c.AwaitAgreement(c.Nodes...)
		awaitSameSegments(c, victim, c.Except(victim)[0])
	}
	c.ReplayAll(c.Nodes...)
}

// awaitSameSegments waits until a node has byte-identical copies of another node's segment files.
func awaitSameSegments(c *e2e.Cluster, p, other *e2e.Peer) {
	c.T.Helper()
	want := segmentDigests(c.T, other.Dir)
	e2e.Eventually(c.T, func() string {
		got := segmentDigests(c.T, p.Dir)
		for name, sum := range want {
			if got[name] != sum {
				return fmt.Sprintf("node %d has %s as %.8s, node %d as %.8s", p.ID, name, got[name], other.ID, sum)
			}
		}
		return ""
	})
}

func segmentDigests(t testing.TB, dir string) map[string]string {
	out := make(map[string]string)
	names, err := filepath.Glob(filepath.Join(dir, "segments/*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		b, err := os.ReadFile(name)
		if err != nil {
			continue // it is being replaced
		}
		sum := sha256.Sum256(b)
		out[filepath.Base(name)] = hex.EncodeToString(sum[:])
	}
	return out
}
