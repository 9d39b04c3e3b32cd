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

// failoverReport is the output of scribe region failover --json.
type failoverReport struct {
	State      string
	NewCluster string `json:"new_cluster"`
	TreeSize   uint64 `json:"tree_size"`
	Root       string
	Plan       *failoverReport
}

func parseFailoverReport(t testing.TB, text string) (f failoverReport) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &f); err != nil || f.State != "done" {
		t.Fatalf("failover output: %s (%v)", text, err)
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
		a, err := p.try(plainClient(), "GET", "/health", nil, "Connection", "close")
		if err != nil {
			return err.Error()
		}
		if !strings.Contains(string(a.body), text) {
			return fmt.Sprintf("/health of node %d does not contain %q: %s", p.id, text, a.body)
		}
		return ""
	})
}

// wantFenced checks that a node rejects writes and reads because it is fenced.
func (p *peer) wantFenced() {
	p.t.Helper()
	for method, path := range map[string]string{"PUT": "/v1/kv/late", "GET": "/v1/kv/late?consistency=stale"} {
		a, err := p.try(plainClient(), method, path, nil, "Connection", "close")
		if err != nil {
			p.t.Fatal(err)
		}
		if a.wantProblem(503, "not_ready"); !strings.Contains(string(a.body), "this node is fenced") {
			p.t.Errorf("%s at node %d: %s", method, p.id, a.body)
		}
	}
}

// observers keep writing to each node and reading its checkpoints throughout a test.
type observers struct {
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

func startObservers(t *testing.T, nodes []*peer) *observers {
	b, stop, all := &observers{checkpoints: map[string]bool{}}, make(chan struct{}), new(sync.WaitGroup)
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
		c := plainClient()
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

// awaitWrite waits until a node acknowledges a new write.
func (b *observers) awaitWrite(p *peer) {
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

// injectFault injects a fault into the region eu and returns a function that heals it.
func (w *multiRegion) injectFault(fault string) (heal func()) {
	switch fault {
	case "cut off":
		w.setLinksOf("eu", condition{stalled: true})
	case "slow":
		w.setLinksOf("eu", condition{delay: 2 * time.Second, rate: 4 << 10})
	case "killed":
		for _, p := range w.regions["eu"] {
			p.kill()
		}
	case "flapping":
		stop, flaps := make(chan struct{}), new(sync.WaitGroup)
		flaps.Go(func() {
			for down := true; ; down = !down {
				w.setLinksOf("eu", condition{cut: down, delay: 40 * time.Millisecond})
				select {
				case <-stop:
					return
				case <-time.After(100*time.Millisecond + rand.N(time.Second)):
				}
			}
		})
		end := sync.OnceFunc(func() { close(stop); flaps.Wait() })
		w.t.Cleanup(end)
		return func() { end(); w.setLinksOf("eu", wanLink(80*time.Millisecond)) }
	}
	return func() { w.setLinksOf("eu", wanLink(80*time.Millisecond)) }
}

// loseRegion fails over from eu to us under load. It returns the time from the command to the first
// write, and the time from the link's recovery to the last write that eu acknowledged.
func loseRegion(t *testing.T, fault string, lease bool, sites ...site) (took, window time.Duration) {
	env := smallFiles()
	if lease {
		env = append(env, "SCRIBE_REGIONS_FENCE_AFTER=2s")
	}
	w := formMultiRegion(t, env, sites...)
	eu, us := w.regions["eu"], w.regions["us"]
	survivors := w.except(eu...)
	oldOrigin, _, _ := strings.Cut(us[0].awaitSigned(), "\n")
	w.setLinksOf("us", wanLink(150*time.Millisecond))
	w.setLinksOf("eu", wanLink(80*time.Millisecond))
	b := startObservers(t, w.nodes)
	b.awaitWrite(us[0])

	heal, args := w.injectFault(fault), []string{"region", "failover", "--yes", "--json"}
	if fault == "slow" || fault == "flapping" {
		args = append(args, "--force")
	} else {
		awaitNoLeader(survivors...)
	}
	began := time.Now()
	f := parseFailoverReport(t, us[0].cli(0, args...))
	done := time.Now()
	b.awaitWrite(us[0])
	took = time.Since(began)
	for _, p := range eu {
		if lease && fault == "cut off" {
			if err := p.getJSON("/v1/kv/written-in-us", nil); err == nil || strings.Contains(err.Error(), "key_not_found") {
				t.Errorf("node %d served a linearizable read without a lease: %v", p.id, err)
			}
		}
	}

	heal()
	back := time.Now()
	for _, p := range eu {
		if p.isRunning() {
			p.awaitHealthWith(f.NewCluster)
			p.wantFenced()
		}
	}
	b.end()
	w.awaitReady(survivors...)
	w.awaitVotersIn("us")
	newOrigin, _, _ := strings.Cut(us[0].awaitSigned(), "\n")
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
			t.Errorf("node %d acknowledged entry %d after the failover, but the ledger does not have it", r.node.id, r.Seq)
		default:
			window = max(window, r.at.Sub(back))
		}
	}
	b.compareCheckpoints(t, entries, oldOrigin, f.TreeSize)
	return took, window
}

// compareCheckpoints checks all observed checkpoints against the surviving ledger. Exactly those of
// the former origin beyond the divergence point must not match it.
func (b *observers) compareCheckpoints(t *testing.T, entries []entry, former string, parted uint64) {
	var leaves []hash
	for _, e := range entries {
		leaves = append(leaves, unhex(t, e.LeafHash))
	}
	for text := range b.checkpoints {
		size, root := parseCheckpoint(t, text)
		ours := size <= uint64(len(entries)) && treeRoot(leaves[:size]) == root
		if ours == (strings.HasPrefix(text, former+"\n") && size > parted) {
			t.Errorf("the histories diverge at %d; checkpoint matches the new history: %t\n%s", parted, ours, text)
		}
	}
}

// awaitVotersIn waits until exactly the members of a region vote.
func (w *multiRegion) awaitVotersIn(region string) {
	eventually(w.t, func() string {
		var response struct {
			Members []struct {
				Region         string
				Voter, Standby bool
			}
		}
		if err := w.regions[region][0].getJSON("/cluster/members", &response); err != nil {
			return err.Error()
		}
		for _, m := range response.Members {
			if m.Voter != (m.Region == region) || m.Standby {
				return fmt.Sprintf("the members are %+v", response.Members)
			}
		}
		return ""
	})
}

func TestLoseARegion(t *testing.T) {
	for _, fault := range []string{"cut off", "slow", "flapping", "killed"} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			took, window := loseRegion(t, fault, false, site{"eu", 1}, site{"us", 2})
			t.Logf("first write %v after the command; eu acknowledged writes for %v after the link recovered", took, window)
		})
	}
}

func TestLoseARegionWithALease(t *testing.T) {
	t.Parallel()
	loseRegion(t, "cut off", true, site{"eu", 2}, site{"us", 1})
}
