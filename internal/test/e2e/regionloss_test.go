package e2e

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// failedOver is what scribe region failover --json prints.
type failedOver struct {
	State      string
	NewCluster string `json:"new_cluster"`
	TreeSize   uint64 `json:"tree_size"`
	Root       string
	Plan       *failedOver
}

func parseFailedOver(t testing.TB, text string) (f failedOver) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &f); err != nil || f.State != "done" {
		t.Fatalf("the fail-over says %s (%v)", text, err)
	}
	return f
}

func awaitNoLeader(nodes ...*peer) {
	for _, p := range nodes {
		p.awaitHealthWith(`"leader":0`)
	}
}

func (p *peer) awaitHealthWith(text string) {
	p.t.Helper()
	eventually(p.t, func() string {
		a, err := p.try(plain(), "GET", "/health", nil, "Connection", "close")
		if err != nil {
			return err.Error()
		}
		if !strings.Contains(string(a.body), text) {
			return fmt.Sprintf("node %d does not say %q: %s", p.id, text, a.body)
		}
		return ""
	})
}

// wantFenced checks that a node takes no write and serves no read, and says why.
func (p *peer) wantFenced() {
	p.t.Helper()
	for method, path := range map[string]string{"PUT": "/v1/kv/late", "GET": "/v1/kv/late?consistency=stale"} {
		a, err := p.try(plain(), method, path, nil, "Connection", "close")
		if err != nil {
			p.t.Fatal(err)
		}
		if a.wantProblem(503, "not_ready"); !strings.Contains(string(a.body), "this node is fenced") {
			p.t.Errorf("%s at node %d: %s", method, p.id, a.body)
		}
	}
}

// bystanders write at each node and read its checkpoints, whatever happens to it.
type bystanders struct {
	end func()

	mu          sync.Mutex
	acks        []timedReceipt
	checkpoints map[string]bool
}

type timedReceipt struct {
	receipt
	node *peer
	at   time.Time
}

func standBy(t *testing.T, nodes []*peer) *bystanders {
	b, stop, all := &bystanders{checkpoints: map[string]bool{}}, make(chan struct{}), new(sync.WaitGroup)
	b.end = sync.OnceFunc(func() { close(stop); all.Wait() })
	t.Cleanup(b.end)
	repeat := func(pause time.Duration, do func()) {
		all.Go(func() {
			for {
				select {
				case <-stop:
					return
				case <-time.After(pause):
					do()
				}
			}
		})
	}
	for _, p := range nodes {
		c := plain()
		repeat(40*time.Millisecond, func() {
			var r receipt
			if a, err := p.try(c, "PUT", fmt.Sprint("/v1/kv/", rand.Uint64()), nil); err == nil && a.status == 201 && a.read(&r) == nil {
				b.mu.Lock()
				defer b.mu.Unlock()
				b.acks = append(b.acks, timedReceipt{r, p, time.Now()})
			}
		})
		repeat(200*time.Millisecond, func() {
			if a, err := p.try(c, "GET", "/checkpoint", nil); err == nil && a.status == 200 && strings.Contains(string(a.body), "\n— ") {
				b.mu.Lock()
				defer b.mu.Unlock()
				b.checkpoints[string(a.body)] = true
			}
		})
	}
	return b
}

// awaitWrite waits until a node has acknowledged a write from now on.
func (b *bystanders) awaitWrite(p *peer) {
	from := time.Now()
	eventually(p.t, func() string {
		b.mu.Lock()
		defer b.mu.Unlock()
		if !slices.ContainsFunc(b.acks, func(r timedReceipt) bool { return r.node == p && r.at.After(from) }) {
			return fmt.Sprintf("node %d acknowledges no write", p.id)
		}
		return ""
	})
}

// strike has a fault befall the region eu, and returns what ends it.
func (w *world) strike(fault string) (mend func()) {
	switch fault {
	case "cut off":
		w.around("eu", condition{stalled: true})
	case "slow":
		w.around("eu", condition{delay: 2 * time.Second, rate: 4 << 10})
	case "lost for good":
		for _, p := range w.regions["eu"] {
			p.kill()
		}
	case "flapping":
		stop, flaps := make(chan struct{}), new(sync.WaitGroup)
		flaps.Go(func() {
			for down := true; ; down = !down {
				w.around("eu", condition{cut: down, delay: 40 * time.Millisecond})
				select {
				case <-stop:
					return
				case <-time.After(100*time.Millisecond + rand.N(time.Second)):
				}
			}
		})
		end := sync.OnceFunc(func() { close(stop); flaps.Wait() })
		w.t.Cleanup(end)
		return func() { end(); w.around("eu", ocean(80*time.Millisecond)) }
	}
	return func() { w.around("eu", ocean(80*time.Millisecond)) }
}

// loseRegion fails over from eu to us under load. It returns the time from the command to a write, and that from the return of the line to
// the last write that eu has acknowledged.
func loseRegion(t *testing.T, fault string, lease bool, sites ...site) (took, window time.Duration) {
	env := small()
	if lease {
		env = append(env, "SCRIBE_REGIONS_FENCE_AFTER=2s")
	}
	w := formWorld(t, env, sites...)
	eu, us := w.regions["eu"], w.regions["us"]
	survivors := w.except(eu...)
	oldOrigin, _, _ := strings.Cut(us[0].signedAll(), "\n")
	w.around("us", ocean(150*time.Millisecond))
	w.around("eu", ocean(80*time.Millisecond))
	b := standBy(t, w.nodes)
	b.awaitWrite(us[0])

	mend, args := w.strike(fault), []string{"region", "failover", "--yes", "--json"}
	if fault == "slow" || fault == "flapping" {
		args = append(args, "--force")
	} else {
		awaitNoLeader(survivors...)
	}
	began := time.Now()
	f := parseFailedOver(t, us[0].cli(0, args...))
	done := time.Now()
	b.awaitWrite(us[0])
	took = time.Since(began)
	for _, p := range eu {
		if lease && fault == "cut off" {
			if err := p.ask("/v1/kv/written-in-us", nil); err == nil || strings.Contains(err.Error(), "key_not_found") {
				t.Errorf("node %d has no lease, and answers a linearizable read: %v", p.id, err)
			}
		}
	}

	mend()
	back := time.Now()
	for _, p := range eu {
		if p.running() {
			p.awaitHealthWith(f.NewCluster)
			p.wantFenced()
		}
	}
	b.end()
	w.awaitReady(survivors...)
	w.awaitVotersIn("us")
	newOrigin, _, _ := strings.Cut(us[0].signedAll(), "\n")
	if f.Plan.TreeSize == 0 || f.TreeSize < f.Plan.TreeSize || newOrigin == oldOrigin {
		t.Errorf("%d entries were to be kept, and %d are; the origin was %s, and is %s", f.Plan.TreeSize, f.TreeSize, oldOrigin, newOrigin)
	}
	w.awaitAgreement(survivors...)
	entries := w.replayAll(survivors...)
	for _, r := range b.acks {
		switch kept := r.Seq < uint64(len(entries)) && entries[r.Seq].LeafHash == r.LeafHash; {
		case kept:
		case r.Seq < f.TreeSize:
			t.Errorf("entry %d is not what node %d has acknowledged, and %d were to be kept", r.Seq, r.node.id, f.TreeSize)
		case r.at.After(done) && (lease || !slices.Contains(eu, r.node)):
			t.Errorf("node %d has acknowledged entry %d after the fail-over, and the ledger does not have it", r.node.id, r.Seq)
		default:
			window = max(window, r.at.Sub(back))
		}
	}
	b.compareCheckpoints(t, entries, oldOrigin, f.TreeSize)
	return took, window
}

// compareCheckpoints holds all checkpoints against the ledger that goes on. Those of the former origin behind the point where the histories
// part must be of the other history.
func (b *bystanders) compareCheckpoints(t *testing.T, entries []entry, former string, parted uint64) {
	var leaves []hash
	for _, e := range entries {
		leaves = append(leaves, unhex(t, e.LeafHash))
	}
	for text := range b.checkpoints {
		size, root := checkpoint(t, text)
		ours := size <= uint64(len(entries)) && treeRoot(leaves[:size]) == root
		if ours == (strings.HasPrefix(text, former+"\n") && size > parted) {
			t.Errorf("the histories part at %d; that this checkpoint is of the new one is %t:\n%s", parted, ours, text)
		}
	}
}

// awaitVotersIn waits until exactly the members of a region vote.
func (w *world) awaitVotersIn(region string) {
	eventually(w.t, func() string {
		var answer struct {
			Members []struct {
				Region         string
				Voter, Standby bool
			}
		}
		if err := w.regions[region][0].ask("/cluster/members", &answer); err != nil {
			return err.Error()
		}
		for _, m := range answer.Members {
			if m.Voter != (m.Region == region) || m.Standby {
				return fmt.Sprintf("the members are %+v", answer.Members)
			}
		}
		return ""
	})
}

func TestLoseARegion(t *testing.T) {
	for _, fault := range []string{"cut off", "slow", "flapping", "lost for good"} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			took, window := loseRegion(t, fault, false, site{"eu", 1}, site{"us", 2})
			t.Logf("a write %v after the command; eu acknowledged for %v after the line was back", took, window)
		})
	}
}

func TestLoseARegionWithALease(t *testing.T) {
	t.Parallel()
	loseRegion(t, "cut off", true, site{"eu", 2}, site{"us", 1})
}
