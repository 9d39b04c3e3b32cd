package regional

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

var runs = flag.Int("runs", 2, "seeds of each test")

func eachSeed(t *testing.T, run func(t *testing.T, seed int)) {
	for seed := range *runs {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { run(t, seed) })
	}
}

func (w *world) awaitNoLeader(nodes []*process) {
	w.await("the loss of the leader", nodes, func(s nodeapi.Status) bool { return s.Leader == 0 })
}

func (w *world) cutOff() {
	w.between(w.eu, w.survivors, line{cut: true})
	w.awaitNoLeader(w.survivors)
}

func (w *world) mend() { w.between(w.all, w.all, line{}) }

func (w *world) wantRefusal(p *process, r failover.Request, text string) {
	w.t.Helper()
	if c := w.end(w.command(p, r)); c.err == nil || !strings.Contains(c.err.Error(), text) {
		w.t.Fatalf("%+v: %v, want %q", r, c.err, text)
	}
}

// TestLoseARegion: odd seeds have a lease, with which the lost side acknowledges nothing once the new one serves.
func TestLoseARegion(t *testing.T) {
	for _, fault := range []string{"cut off", "slow", "flapping", "lost for good"} {
		t.Run(fault, func(t *testing.T) {
			var took, window time.Duration
			eachSeed(t, func(t *testing.T, seed int) {
				w, flaps := newWorld(t, seed, time.Duration(seed%2)*3*time.Second), fault == "flapping"
				var flap func()
				flap = func() {
					if flaps {
						w.between(w.eu, w.survivors, line{cut: !w.lines[1][4].cut})
						w.later(w.upTo(time.Second), flap)
					}
				}
				switch flap(); fault {
				case "cut off":
					w.cutOff()
				case "slow":
					w.between(w.eu, w.survivors, line{slow: w.upTo(3 * time.Second)})
				case "lost for good":
					crash(w.eu...)
					w.awaitNoLeader(w.survivors)
				}
				w.pass(w.upTo(time.Second))
				began := w.now
				f := w.failOver(w.us[0], flaps || fault == "slow")
				done := w.now
				w.awaitWrite(f.NewCluster)
				took = max(took, w.now-began)
				w.awaitVoters("us", w.survivors...)
				w.pass(w.upTo(time.Second))
				w.mend()
				back := w.now
				if flaps = false; fault == "lost for good" { // its disks tell the check what it had
					for _, p := range w.eu {
						p.start()
					}
				}
				w.awaitFenced(w.eu...)
				w.check(w.us[1], w.eu...)
				last := w.lastAck(f.Cluster)
				if window = max(window, last-back); last > done && (w.lease > 0 || fault == "lost for good") {
					t.Errorf("the lost side has acknowledged a write %v after the fail-over", last-done)
				}
			})
			if t.Logf("at most %v from the command to a write, and %v from the line's return to the fence", took, window); took > 10*time.Second || window > 500*time.Millisecond {
				t.Fail()
			}
		})
	}
}

// TestTwoOperators: they ask for different regions at once, while survivors lose their power at any step.
func TestTwoOperators(t *testing.T) {
	eachSeed(t, func(t *testing.T, seed int) {
		w := newWorld(t, seed, 0)
		w.cutOff()
		r := failover.Request{Confirm: true, Cluster: w.us[0].ClusterID()}
		first := w.command(w.us[0], r)
		w.pass(w.upTo(300 * time.Millisecond))
		second := w.command(w.ap[0], r)
		w.pass(time.Second)
		for range seed % 4 {
			w.pass(w.upTo(time.Second))
			p := w.survivors[w.rand.IntN(4)]
			crash(p)
			p.start()
		}
		w.must(w.end(first).err)
		w.must(w.end(second).err)
		if first.plan.NewCluster != second.plan.NewCluster {
			t.Fatalf("two ledgers: %+v and %+v", first.plan, second.plan)
		}
		w.awaitVoters(first.plan.Region, w.survivors...)
		w.mend()
		w.awaitFenced(w.eu...)
		w.check(w.us[0], w.eu...)
	})
}

// TestPowerCutAtAnyStep: all survivors crash, and another operator's command finishes what was begun.
func TestPowerCutAtAnyStep(t *testing.T) {
	eachSeed(t, func(t *testing.T, seed int) {
		w := newWorld(t, seed, 0)
		w.cutOff()
		r := failover.Request{Confirm: true, Cluster: w.us[0].ClusterID()}
		w.us[0].BeginFailover(r)
		w.pass(time.Duration(4+(9+seed*3)%20) * heartbeat)
		crash(w.survivors...)
		for _, p := range w.survivors {
			p.start()
		}
		c := w.end(w.command(w.ap[1], r))
		w.must(c.err)
		w.awaitVoters(c.plan.Region, w.survivors...)
		w.mend()
		w.awaitFenced(w.eu...)
		w.check(w.us[0], w.eu...)
	})
}

// TestTheLongestLogIsElsewhere: us gets what only ap had, without a copy of segments. A fence spreads to neighbours and outlasts a crash.
func TestTheLongestLogIsElsewhere(t *testing.T) {
	w := newWorld(t, 1, 0)
	w.between(w.eu, w.us, line{cut: true})
	w.pass(time.Second)
	w.cutOff()
	had, copied := w.ap[0].Ledger().NextSeq(), w.us[0].bulk+w.us[1].bulk
	f := w.failOver(w.us[0], false)
	w.awaitVoters("us", w.survivors...)
	if f.Size < had || w.us[0].bulk+w.us[1].bulk != copied {
		t.Errorf("%d of %d entries are kept, with %d requests for segments", f.Size, had, w.us[0].bulk+w.us[1].bulk-copied)
	}
	w.between(w.eu[2:], w.ap, line{})
	w.awaitFenced(w.eu...)
	w.between(w.eu, w.all, line{cut: true})
	crash(w.eu...)
	for _, p := range w.eu {
		p.start()
	}
	w.awaitFenced(w.eu...)
	w.check(w.us[0], w.eu...)
}

// TestTheHeadCrashesAsTheLeader: survivors that have heard it, and do not have its log yet, vote for it again.
func TestTheHeadCrashesAsTheLeader(t *testing.T) {
	w := newWorld(t, 1, 0)
	w.between(w.eu, w.ap, line{cut: true})
	w.pass(time.Second)
	w.cutOff()
	c := w.command(w.ap[0], failover.Request{Confirm: true})
	w.await("the new leader", w.ap, func(s nodeapi.Status) bool { return s.Leader != 0 })
	head := w.all[w.ap[0].Status().Leader-1]
	crash(head)
	head.start()
	w.must(w.end(c).err)
	w.awaitVoters("ap", w.survivors...)
}

// TestAPausedRegionAsksFirst: its leader wakes with its quorum, after a second fail-over.
func TestAPausedRegionAsksFirst(t *testing.T) {
	w := newWorld(t, 1, 0)
	pause := func(on bool) {
		for _, p := range w.eu {
			p.paused = on
		}
	}
	pause(true)
	w.between(w.eu, w.survivors, line{cut: true}) // so that no news is on its way when they wake
	w.awaitNoLeader(w.survivors)
	f := w.failOver(w.us[0], false)
	w.awaitVoters("us", w.survivors...)
	crash(w.us...)
	w.awaitNoLeader(w.ap)
	w.awaitWrite(w.failOver(w.ap[0], false).NewCluster)
	w.between(w.eu, w.ap, line{slow: 300 * time.Millisecond})
	woke := w.now
	pause(false)
	w.awaitFenced(w.eu...)
	if last := w.lastAck(f.Cluster); last > woke+3*instant { // receipts from before are still on their way
		t.Errorf("a write was acknowledged %v after the pause", last-woke)
	}
}

func TestAbort(t *testing.T) {
	w := newWorld(t, 1, 0)
	w.wantRefusal(w.us[0], failover.Request{Confirm: true}, "the ledger has a leader")
	w.wantRefusal(w.us[0], failover.Request{Region: "moon"}, "no member stands in")
	w.cutOff()
	w.us[0].BeginFailover(failover.Request{Confirm: true})
	promised := func(s nodeapi.Status) bool { return strings.Contains(s.Fault, "promised") && s.Leader == 0 }
	w.await("the promises", w.survivors, promised)
	crash(w.us[0])
	w.us[0].start()
	w.mend()
	w.pass(2 * time.Second)
	w.await("the promises to last", w.survivors, promised)
	w.must(w.end(w.command(w.ap[0], failover.Request{Confirm: true, Abort: true})).err)
	w.awaitVoters("eu", w.all...)
}

// TestForcedTwice: half of the replicas need force. Where both halves are forced, the later fail-over fences the earlier.
func TestForcedTwice(t *testing.T) {
	w := newWorld(t, 1, 0)
	w.between(w.us, w.ap, line{cut: true})
	w.cutOff()
	w.wantRefusal(w.us[0], failover.Request{Confirm: true}, "only 2 of the 4")
	w.failOver(w.us[0], true)
	later := w.failOver(w.ap[0], true)
	w.mend()
	w.awaitFenced(w.all[:5]...)
	w.awaitWrite(later.NewCluster)
}

// TestLease: a leader that is cut off stops, and goes on when it is answered. A fail-over waits for the lease.
func TestLease(t *testing.T) {
	w := newWorld(t, 1, 8*time.Second)
	former := w.eu[0].ClusterID()
	w.cutOff()
	w.pass(w.lease)
	if fault := w.eu[0].Status().WritesFault; !strings.Contains(fault, "regions.fence_after") {
		t.Errorf("the leader says %q", fault)
	}
	w.between(w.eu, w.ap, line{})
	w.awaitWrite(former)
	w.cutOff()
	w.failOver(w.us[0], false)
	done := w.now
	if w.pass(time.Second); w.lastAck(former) > done {
		t.Error("both sides take writes")
	}
}
