package regions

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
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

// wantFenced checks that a node rejects writes and reads because it is fenced.
func wantFenced(p *e2e.Peer) {
	p.T.Helper()
	for method, path := range map[string]string{"PUT": "/v1/kv/late", "GET": "/v1/kv/late?consistency=stale"} {
		a, err := p.Try(e2e.PlainClient(), method, path, nil, "Connection", "close")
		if err != nil {
			p.T.Fatal(err)
		}
		if a.WantProblem(503, "not_ready"); !strings.Contains(string(a.Body), "this node is fenced") {
			p.T.Errorf("%s at node %d: %s", method, p.ID, a.Body)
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
	e2e.Receipt
	node *e2e.Peer
	at   time.Time
}

func startObservers(t *testing.T, nodes []*e2e.Peer) *observers {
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
		c := e2e.PlainClient()
		repeat(40*time.Millisecond, func() {
			var r e2e.Receipt
			if a, err := p.Try(c, "PUT", fmt.Sprint("/v1/kv/", rand.Uint64()), nil); err == nil && a.Status == 201 && a.Read(&r) == nil {
				b.mu.Lock()
				defer b.mu.Unlock()
				b.acks = append(b.acks, timedReceipt{r, p, time.Now()})
			}
		})
		repeat(200*time.Millisecond, func() {
			if a, err := p.Try(c, "GET", "/checkpoint", nil); err == nil && a.Status == 200 && strings.Contains(string(a.Body), "\n— ") {
				b.mu.Lock()
				defer b.mu.Unlock()
				b.checkpoints[string(a.Body)] = true
			}
		})
	}
	return b
}

// awaitWrite waits until a node acknowledges a new write.
func (b *observers) awaitWrite(p *e2e.Peer) {
	from := time.Now()
	e2e.Eventually(p.T, func() string {
		b.mu.Lock()
		defer b.mu.Unlock()
		if !slices.ContainsFunc(b.acks, func(r timedReceipt) bool { return r.node == p && r.at.After(from) }) {
			return fmt.Sprintf("node %d acknowledges no write", p.ID)
		}
		return ""
	})
}

// injectFault injects a fault into the region eu and returns a function that heals it.
func injectFault(w *e2e.MultiRegion, fault string) (heal func()) {
	switch fault {
	case "cut off":
		w.SetLinksOf("eu", e2e.Condition{Stalled: true})
	case "slow":
		w.SetLinksOf("eu", e2e.Condition{Delay: 2 * time.Second, Rate: 4 << 10})
	case "killed":
		for _, p := range w.Regions["eu"] {
			p.Kill()
		}
	case "flapping":
		stop, flaps := make(chan struct{}), new(sync.WaitGroup)
		flaps.Go(func() {
			for down := true; ; down = !down {
				w.SetLinksOf("eu", e2e.Condition{Cut: down, Delay: 40 * time.Millisecond})
				select {
				case <-stop:
					return
				case <-time.After(100*time.Millisecond + rand.N(time.Second)):
				}
			}
		})
		end := sync.OnceFunc(func() { close(stop); flaps.Wait() })
		w.T.Cleanup(end)
		return func() { end(); w.SetLinksOf("eu", e2e.WanLink(80*time.Millisecond)) }
	}
	return func() { w.SetLinksOf("eu", e2e.WanLink(80*time.Millisecond)) }
}

// loseRegion fails over from eu to us under load. It returns the time from the command to the first
// write, and the time from the link's recovery to the last write that eu acknowledged.
func loseRegion(t *testing.T, fault string, lease bool, sites ...e2e.Site) (took, window time.Duration) {
	env := e2e.SmallFiles()
	if lease {
		env = append(env, "SCRIBE_REGIONS_FENCE_AFTER=2s")
	}
	w := e2e.FormMultiRegion(t, env, sites...)
	eu, us := w.Regions["eu"], w.Regions["us"]
	survivors := w.Except(eu...)
	oldOrigin, _, _ := strings.Cut(us[0].AwaitSigned(), "\n")
	w.SetLinksOf("us", e2e.WanLink(150*time.Millisecond))
	w.SetLinksOf("eu", e2e.WanLink(80*time.Millisecond))
	b := startObservers(t, w.Nodes)
	b.awaitWrite(us[0])

	heal, args := injectFault(w, fault), []string{"region", "failover", "--yes", "--json"}
	if fault == "slow" || fault == "flapping" {
		args = append(args, "--force")
	} else {
		e2e.AwaitNoLeader(survivors...)
	}
	began := time.Now()
	f := parseFailoverReport(t, us[0].CLI(0, args...))
	done := time.Now()
	b.awaitWrite(us[0])
	took = time.Since(began)
	for _, p := range eu {
		if lease && fault == "cut off" {
			if err := p.GetJSON("/v1/kv/written-in-us", nil); err == nil || strings.Contains(err.Error(), "key_not_found") {
				t.Errorf("node %d served a linearizable read without a lease: %v", p.ID, err)
			}
		}
	}

	heal()
	back := time.Now()
	for _, p := range eu {
		if p.IsRunning() {
			p.AwaitHealthWith(f.NewCluster)
			wantFenced(p)
		}
	}
	b.end()
	w.AwaitReady(survivors...)
	awaitVotersIn(w, "us")
	newOrigin, _, _ := strings.Cut(us[0].AwaitSigned(), "\n")
	if f.Plan.TreeSize == 0 || f.TreeSize < f.Plan.TreeSize || newOrigin == oldOrigin {
		t.Errorf("%d entries were to be kept, and %d are; the origin was %s, and is %s", f.Plan.TreeSize, f.TreeSize, oldOrigin, newOrigin)
	}
	w.AwaitAgreement(survivors...)
	entries := w.ReplayAll(survivors...)
	for _, r := range b.acks {
		switch kept := r.Seq < uint64(len(entries)) && entries[r.Seq].LeafHash == r.LeafHash; {
		case kept:
		case r.Seq < f.TreeSize:
			t.Errorf("entry %d is not what node %d has acknowledged, and %d were to be kept", r.Seq, r.node.ID, f.TreeSize)
		case r.at.After(done) && (lease || !slices.Contains(eu, r.node)):
			t.Errorf("node %d acknowledged entry %d after the failover, but the ledger does not have it", r.node.ID, r.Seq)
		default:
			window = max(window, r.at.Sub(back))
		}
	}
	b.compareCheckpoints(t, entries, oldOrigin, f.TreeSize)
	return took, window
}

// compareCheckpoints checks all observed checkpoints against the surviving ledger. Exactly those of
// the former origin beyond the divergence point must not match it.
func (b *observers) compareCheckpoints(t *testing.T, entries []e2e.Entry, former string, parted uint64) {
	var leaves []e2e.Hash
	for _, e := range entries {
		leaves = append(leaves, e2e.Unhex(t, e.LeafHash))
	}
	for text := range b.checkpoints {
		size, root := e2e.ParseCheckpoint(t, text)
		ours := size <= uint64(len(entries)) && e2e.TreeRoot(leaves[:size]) == root
		if ours == (strings.HasPrefix(text, former+"\n") && size > parted) {
			t.Errorf("the histories diverge at %d; checkpoint matches the new history: %t\n%s", parted, ours, text)
		}
	}
}

// awaitVotersIn waits until exactly the members of a region vote.
func awaitVotersIn(w *e2e.MultiRegion, region string) {
	e2e.Eventually(w.T, func() string {
		var response struct {
			Members []struct {
				Region         string
				Voter, Standby bool
			}
		}
		if err := w.Regions[region][0].GetJSON("/cluster/members", &response); err != nil {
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
			took, window := loseRegion(t, fault, false, e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 2})
			t.Logf("first write %v after the command; eu acknowledged writes for %v after the link recovered", took, window)
		})
	}
}

func TestLoseARegionWithALease(t *testing.T) {
	t.Parallel()
	loseRegion(t, "cut off", true, e2e.Site{Name: "eu", Nodes: 2}, e2e.Site{Name: "us", Nodes: 1})
}
