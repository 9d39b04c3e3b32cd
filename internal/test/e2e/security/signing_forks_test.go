package security

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A checkpointSet collects the signed checkpoints that any node has served.
type checkpointSet struct {
	mu    sync.Mutex
	notes map[string]bool
}

// collect requests checkpoints from a node until ctx ends. It triggers signing on demand, so that a
// kill can hit any step of signing.
func (s *checkpointSet) collect(ctx context.Context, p *e2e.Peer) {
	for ctx.Err() == nil {
		var receipt struct{ Proof string }
		if a, err := p.Try(e2e.QuickClient, "PUT", "/v1/kv/watched?wait=checkpoint", nil); err == nil && a.Status == 201 && a.Read(&receipt) == nil {
			_, text, _ := strings.Cut(receipt.Proof, "\n\n")
			s.add(text)
		}
		if a, err := p.Try(e2e.QuickClient, "GET", "/checkpoint?consistency=stale", nil); err == nil && a.Status == 200 {
			s.add(string(a.Body))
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
	e2e.Eventually(t, func() string {
		if n := s.count(); n < want {
			return fmt.Sprintf("%d checkpoints were seen, of %d", n, want)
		}
		return ""
	})
}

// TestKillsNeverSignAFork distributes the signing key over TLS, then kills leaders and whole
// clusters while they sign. Every checkpoint ever served must be a prefix of the final ledger.
func TestKillsNeverSignAFork(t *testing.T) {
	ca := e2e.NewCA(t)
	c := e2e.NewCluster(t, e2e.ClusterOptions{})
	begin := func(p *e2e.Peer) { p.Start(e2e.MemberTLS(ca, fmt.Sprint("node", p.ID), "require")...) }
	for _, p := range c.Nodes {
		e2e.IssueCert(t, ca, "node", fmt.Sprint("node", p.ID), "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.ID))
		begin(p)
	}
	c.AwaitReady(c.Nodes...)
	key := c.Nodes[0].VerifierKeys()[0]
	seen := &checkpointSet{notes: make(map[string]bool)}
	ctx, cancel := context.WithCancel(t.Context())
	var watchers sync.WaitGroup
	defer watchers.Wait()
	defer cancel()
	for _, p := range c.Nodes {
		watchers.Go(func() { seen.collect(ctx, p) })
		e2e.Eventually(t, func() string {
			if !p.HasSigningKey() {
				return fmt.Sprintf("node %d lacks the key", p.ID)
			}
			return ""
		})
	}
	for round := range max(*e2e.Kills, 3) {
		seen.awaitMore(t, 10)
		victims := []*e2e.Peer{c.Leader()}
		if round%3 == 2 {
			victims = c.Nodes
		}
		for _, p := range victims {
			p.Kill()
		}
		if len(victims) == 1 {
			seen.awaitMore(t, 5)
		}
		for _, p := range victims {
			begin(p)
		}
		c.AwaitReady(c.Nodes...)
	}
	seen.awaitMore(t, 5)
	cancel()
	watchers.Wait()

	var leaves []e2e.Hash
	c.AwaitAgreement(c.Nodes...)
	for _, e := range c.ReplayAll(c.Nodes...) {
		leaves = append(leaves, e2e.LeafHash(e.Record(t)))
	}
	for text := range seen.notes {
		if size, root := e2e.ParseCheckpoint(t, text); size > uint64(len(leaves)) || e2e.TreeRoot(leaves[:size]) != root || len(signedBy(text, key)) == 0 {
			t.Fatalf("a served checkpoint does not match the ledger's %d entries or lacks its signature:\n%s", len(leaves), text)
		}
	}
	t.Logf("%d checkpoints of %d entries", len(seen.notes), len(leaves))
}

// TestRecoveryNeverSignsAFork checks that a restored or recovered ledger, even with the signing
// key, keeps its origin only if it has every signed entry. Its archive must be signed in either
// case.
func TestRecoveryNeverSignsAFork(t *testing.T) {
	t.Parallel()
	const origin = "example.com/ledger"
	file, key := e2e.Keygen(t, origin)
	store := filepath.Join(t.TempDir(), "store")
	on := func(store, dir string, args ...string) e2e.Options {
		return e2e.Options{Dir: dir, Env: append(e2e.SmallFiles(), "SCRIBE_TIER_DIR="+store), Args: append(args, "--signing-key-file", file)}
	}
	s := e2e.Start(t, on(store, ""))
	s.Put("a", "one")
	early := s.AwaitSigned()
	s.Kill()
	lagging := e2e.CopyDir(t, s.Dir)
	s = e2e.Start(t, on(store, s.Dir))
	s.Put("a", "two")
	s.Seal()
	s.Publish()
	published := s.CLI(0, "checkpoint", "--bucket", store) + "\n"
	s.CLI(0, "verify", "a", "--bucket", store, "--verifier-key", key)
	s.Put("a", "three")
	last := s.AwaitSigned()
	s.Kill()

	for _, c := range []struct {
		name, survivor, known string
		keeps                 bool
	}{
		{"restored, nothing known", "", "", false},
		{"restored, more was served", "", last, false},
		{"restored, no more was served", "", published, true},
		{"recovered, nothing known", s.Dir, "", false},
		{"recovered whole", s.Dir, last, true},
		{"recovered, the archive has more", lagging, early, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			store := e2e.CopyDir(t, store)
			o := on(store, "", "--restore-from", store)
			if c.survivor != "" {
				o = on(store, e2e.CopyDir(t, c.survivor))
				(&e2e.Process{T: t}).CLI(0, "recover", o.Dir, "--from-copy", "--yes")
			}
			if c.known != "" {
				known := filepath.Join(t.TempDir(), "last.checkpoint")
				if err := os.WriteFile(known, []byte(c.known), 0o600); err != nil {
					t.Fatal(err)
				}
				o.Args = append(o.Args, "--last-checkpoint", known)
			}
			r := e2e.Start(t, o)
			r.Kill() // roughly when it chooses its origin
			o.Dir = r.Dir
			r = e2e.Start(t, o)
			r.Put("a", "another")
			now := r.VerifierKeys()[0]
			if keeps := len(signedBy(r.AwaitSigned(), key)) > 0; keeps != c.keeps || !keeps && !strings.HasPrefix(now, origin+"/") {
				t.Fatalf("the ledger continues with key %s:\n%s", now, r.AwaitSigned())
			}
			if !c.keeps {
				if printed := r.CLI(1, "verify", "a", "--verifier-key", key); !strings.Contains(printed, "restored") {
					t.Errorf("verify with the old key: %s", printed)
				}
			}
			if c.survivor != lagging { // the archive contradicts the lagging copy
				r.Seal()
				r.Publish()
				r.CLI(0, "verify", "a", "--bucket", store, "--verifier-key", now, "--value", "another")
				r.CLI(0, "fsck", "--bucket", store)
			}
		})
	}
}
