package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// sightings are all signed checkpoints that any node has shown.
type sightings struct {
	mu    sync.Mutex
	notes map[string]bool
}

// watch asks a node for checkpoints until the context ends, and has them signed on demand. So a kill finds signing at any of its steps.
func (s *sightings) watch(ctx context.Context, p *peer) {
	for ctx.Err() == nil {
		var receipt struct{ Proof string }
		if a, err := p.try(quick, "PUT", "/v1/kv/watched?wait=checkpoint", nil); err == nil && a.status == 201 && a.read(&receipt) == nil {
			_, text, _ := strings.Cut(receipt.Proof, "\n\n")
			s.add(text)
		}
		if a, err := p.try(quick, "GET", "/checkpoint?consistency=stale", nil); err == nil && a.status == 200 {
			s.add(string(a.body))
		} else {
			time.Sleep(10 * time.Millisecond) // the node is down
		}
	}
}

func (s *sightings) add(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if text != "" {
		s.notes[text] = true
	}
}

func (s *sightings) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.notes)
}

// awaitMore waits until so many new checkpoints were seen.
func (s *sightings) awaitMore(t *testing.T, more int) {
	t.Helper()
	want := s.count() + more
	eventually(t, func() string {
		if n := s.count(); n < want {
			return fmt.Sprintf("%d checkpoints were seen, of %d", n, want)
		}
		return ""
	})
}

// TestKillsSignNoFork: the key reaches all members over TLS. Then leaders, and whole clusters, are killed while they sign, and every
// checkpoint that anybody was shown is a prefix of the ledger that is left.
func TestKillsSignNoFork(t *testing.T) {
	ca := newCA(t)
	c := newCluster(t, clusterOptions{})
	begin := func(p *peer) { p.start(memberTLS(ca, fmt.Sprint("node", p.id), "require")...) }
	for _, p := range c.nodes {
		issue(t, ca, "node", fmt.Sprint("node", p.id), "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.id))
		begin(p)
	}
	c.awaitReady(c.nodes...)
	key := c.nodes[0].ledgerKeys()[0]
	seen := &sightings{notes: make(map[string]bool)}
	ctx, cancel := context.WithCancel(t.Context())
	var watchers sync.WaitGroup
	defer watchers.Wait()
	defer cancel()
	for _, p := range c.nodes {
		watchers.Go(func() { seen.watch(ctx, p) })
		eventually(t, func() string {
			if !p.hasLedgerKey() {
				return fmt.Sprintf("node %d lacks the key", p.id)
			}
			return ""
		})
	}
	for round := range max(*kills, 3) {
		seen.awaitMore(t, 10)
		victims := []*peer{c.leader()}
		if round%3 == 2 {
			victims = c.nodes
		}
		for _, p := range victims {
			p.kill()
		}
		if len(victims) == 1 {
			seen.awaitMore(t, 5)
		}
		for _, p := range victims {
			begin(p)
		}
		c.awaitReady(c.nodes...)
	}
	seen.awaitMore(t, 5)
	cancel()
	watchers.Wait()

	var leaves []hash
	c.awaitAgreement(c.nodes...)
	for _, e := range c.replayAll(c.nodes...) {
		leaves = append(leaves, leafHash(e.record(t)))
	}
	for text := range seen.notes {
		if size, root := checkpoint(t, text); size > uint64(len(leaves)) || treeRoot(leaves[:size]) != root || len(signedBy(text, key)) == 0 {
			t.Fatalf("a checkpoint was shown that is not of the ledger's %d entries, or not signed by its key:\n%s", len(leaves), text)
		}
	}
	t.Logf("%d checkpoints of %d entries", len(seen.notes), len(leaves))
}

// TestWaysBackSignNoFork: a ledger that is restored or recovered keeps its origin only if it has all that was signed, though it has
// the key. Its archive is signed under either origin.
func TestWaysBackSignNoFork(t *testing.T) {
	const origin = "example.com/ledger"
	file, key := keygen(t, origin)
	store := filepath.Join(t.TempDir(), "store")
	on := func(store, dir string, args ...string) options {
		return options{dir: dir, env: append(small(), "SCRIBE_TIER_DIR="+store), args: append(args, "--signing-key-file", file)}
	}
	s := start(t, on(store, ""))
	s.put("a", "one")
	early := s.signedAll()
	s.kill()
	lagging := copyDir(t, s.dir)
	s = start(t, on(store, s.dir))
	s.put("a", "two")
	s.seal()
	s.publish()
	published := s.cli(0, "checkpoint", "--bucket", store) + "\n"
	s.cli(0, "verify", "a", "--bucket", store, "--key", key)
	s.put("a", "three")
	last := s.signedAll()
	s.kill()

	for _, c := range []struct {
		name, survivor, known string
		keeps                 bool
	}{
		{"restored, nothing known", "", "", false},
		{"restored, more was shown", "", last, false},
		{"restored, no more was shown", "", published, true},
		{"recovered, nothing known", s.dir, "", false},
		{"recovered whole", s.dir, last, true},
		{"recovered, the archive has more", lagging, early, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			store := copyDir(t, store)
			o := on(store, "", "--restore-from", store)
			if c.survivor != "" {
				o = on(store, copyDir(t, c.survivor))
				(&scribe{t: t}).cli(0, "recover", o.dir, "--from-copy", "--yes")
			}
			if c.known != "" {
				known := filepath.Join(t.TempDir(), "last.checkpoint")
				if err := os.WriteFile(known, []byte(c.known), 0o600); err != nil {
					t.Fatal(err)
				}
				o.args = append(o.args, "--last-checkpoint", known)
			}
			r := start(t, o)
			r.kill() // about when it decides
			o.dir = r.dir
			r = start(t, o)
			r.put("a", "another")
			now := r.ledgerKeys()[0]
			if keeps := len(signedBy(r.signedAll(), key)) > 0; keeps != c.keeps || !keeps && !strings.HasPrefix(now, origin+"/") {
				t.Fatalf("it goes on with %s:\n%s", now, r.signedAll())
			}
			if !c.keeps {
				if said := r.cli(5, "verify", "a", "--key", key); !strings.Contains(said, "restored") {
					t.Errorf("a client with the old key is told: %s", said)
				}
			}
			if c.survivor != lagging { // whose archive contradicts it
				r.seal()
				r.publish()
				r.cli(0, "verify", "a", "--bucket", store, "--key", now, "--value", "another")
				r.cli(0, "fsck", "--bucket", store)
			}
		})
	}
}
