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

// A checkpointSet collects the signed checkpoints that any node has served.
type checkpointSet struct {
	mu    sync.Mutex
	notes map[string]bool
}

// collect requests checkpoints from a node until ctx ends. It triggers signing on demand, so that a
// kill can hit any step of signing.
func (s *checkpointSet) collect(ctx context.Context, p *peer) {
	for ctx.Err() == nil {
		var receipt struct{ Proof string }
		if a, err := p.try(quickClient, "PUT", "/v1/kv/watched?wait=checkpoint", nil); err == nil && a.status == 201 && a.read(&receipt) == nil {
			_, text, _ := strings.Cut(receipt.Proof, "\n\n")
			s.add(text)
		}
		if a, err := p.try(quickClient, "GET", "/checkpoint?consistency=stale", nil); err == nil && a.status == 200 {
			s.add(string(a.body))
		} else {
			time.Sleep(10 * time.Millisecond) // the node is down
		}
	}
}

func (s *checkpointSet) add(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if text != "" {
		s.notes[text] = true
	}
}

func (s *checkpointSet) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.notes)
}

// awaitMore waits until the given number of new checkpoints has been seen.
func (s *checkpointSet) awaitMore(t *testing.T, more int) {
	t.Helper()
	want := s.count() + more
	eventually(t, func() string {
		if n := s.count(); n < want {
			return fmt.Sprintf("%d checkpoints were seen, of %d", n, want)
		}
		return ""
	})
}

// TestKillsNeverSignAFork distributes the signing key over TLS, then kills leaders and whole
// clusters while they sign. Every checkpoint ever served must be a prefix of the final ledger.
func TestKillsNeverSignAFork(t *testing.T) {
	ca := newCA(t)
	c := newCluster(t, clusterOptions{})
	begin := func(p *peer) { p.start(memberTLS(ca, fmt.Sprint("node", p.id), "require")...) }
	for _, p := range c.nodes {
		issueCert(t, ca, "node", fmt.Sprint("node", p.id), "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.id))
		begin(p)
	}
	c.awaitReady(c.nodes...)
	key := c.nodes[0].verifierKeys()[0]
	seen := &checkpointSet{notes: make(map[string]bool)}
	ctx, cancel := context.WithCancel(t.Context())
	var watchers sync.WaitGroup
	defer watchers.Wait()
	defer cancel()
	for _, p := range c.nodes {
		watchers.Go(func() { seen.collect(ctx, p) })
		eventually(t, func() string {
			if !p.hasSigningKey() {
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
		if size, root := parseCheckpoint(t, text); size > uint64(len(leaves)) || treeRoot(leaves[:size]) != root || len(signedBy(text, key)) == 0 {
			t.Fatalf("a served checkpoint does not match the ledger's %d entries or lacks its signature:\n%s", len(leaves), text)
		}
	}
	t.Logf("%d checkpoints of %d entries", len(seen.notes), len(leaves))
}

// TestRecoveryNeverSignsAFork checks that a restored or recovered ledger, even with the signing
// key, keeps its origin only if it has every signed entry. Its archive must be signed in either
// case.
func TestRecoveryNeverSignsAFork(t *testing.T) {
	const origin = "example.com/ledger"
	file, key := keygen(t, origin)
	store := filepath.Join(t.TempDir(), "store")
	on := func(store, dir string, args ...string) options {
		return options{dir: dir, env: append(smallFiles(), "SCRIBE_TIER_DIR="+store), args: append(args, "--signing-key-file", file)}
	}
	s := start(t, on(store, ""))
	s.put("a", "one")
	early := s.awaitSigned()
	s.kill()
	lagging := copyDir(t, s.dir)
	s = start(t, on(store, s.dir))
	s.put("a", "two")
	s.seal()
	s.publish()
	published := s.cli(0, "checkpoint", "--bucket", store) + "\n"
	s.cli(0, "verify", "a", "--bucket", store, "--key", key)
	s.put("a", "three")
	last := s.awaitSigned()
	s.kill()

	for _, c := range []struct {
		name, survivor, known string
		keeps                 bool
	}{
		{"restored, nothing known", "", "", false},
		{"restored, more was served", "", last, false},
		{"restored, no more was served", "", published, true},
		{"recovered, nothing known", s.dir, "", false},
		{"recovered whole", s.dir, last, true},
		{"recovered, the archive has more", lagging, early, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			store := copyDir(t, store)
			o := on(store, "", "--restore-from", store)
			if c.survivor != "" {
				o = on(store, copyDir(t, c.survivor))
				(&process{t: t}).cli(0, "recover", o.dir, "--from-copy", "--yes")
			}
			if c.known != "" {
				known := filepath.Join(t.TempDir(), "last.checkpoint")
				if err := os.WriteFile(known, []byte(c.known), 0o600); err != nil {
					t.Fatal(err)
				}
				o.args = append(o.args, "--last-checkpoint", known)
			}
			r := start(t, o)
			r.kill() // roughly when it chooses its origin
			o.dir = r.dir
			r = start(t, o)
			r.put("a", "another")
			now := r.verifierKeys()[0]
			if keeps := len(signedBy(r.awaitSigned(), key)) > 0; keeps != c.keeps || !keeps && !strings.HasPrefix(now, origin+"/") {
				t.Fatalf("the ledger continues with key %s:\n%s", now, r.awaitSigned())
			}
			if !c.keeps {
				if printed := r.cli(5, "verify", "a", "--key", key); !strings.Contains(printed, "restored") {
					t.Errorf("verify with the old key: %s", printed)
				}
			}
			if c.survivor != lagging { // the archive contradicts the lagging copy
				r.seal()
				r.publish()
				r.cli(0, "verify", "a", "--bucket", store, "--key", now, "--value", "another")
				r.cli(0, "fsck", "--bucket", store)
			}
		})
	}
}
