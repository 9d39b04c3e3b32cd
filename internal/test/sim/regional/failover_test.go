package regional

import (
	"errors"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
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
	w.setLinks(w.eu, w.survivors, link{cut: true})
	w.awaitNoLeader(w.survivors)
}

func (w *world) healLinks() { w.setLinks(w.all, w.all, link{}) }

func (w *world) wantRejection(p *process, r failover.Request, text string) {
	w.t.Helper()
	if c := w.awaitCommand(w.startCommand(p, r)); c.err == nil || !strings.Contains(c.err.Error(), text) {
		w.t.Fatalf("%+v: %v, want %q", r, c.err, text)
	}
}

// TestLoseARegion fails over from a lost region. Odd seeds use a lease, so the lost side
// acknowledges nothing once the new side serves.
func TestLoseARegion(t *testing.T) {
	for _, fault := range []string{"cut off", "slow", "flapping", "permanently lost"} {
		t.Run(fault, func(t *testing.T) {
			var took, window time.Duration
			eachSeed(t, func(t *testing.T, seed int) {
				w, flaps := newWorld(t, seed, time.Duration(seed%2)*3*time.Second), fault == "flapping"
				var flap func()
				flap = func() {
					if flaps {
						w.setLinks(w.eu, w.survivors, link{cut: !w.links[1][4].cut})
						w.runAfter(w.upTo(time.Second), flap)
					}
				}
				switch flap(); fault {
				case "cut off":
					w.cutOff()
				case "slow":
					w.setLinks(w.eu, w.survivors, link{slow: w.upTo(3 * time.Second)})
				case "permanently lost":
					crash(w.eu...)
					w.awaitNoLeader(w.survivors)
				}
				w.runFor(w.upTo(time.Second))
				began := w.now
				f := w.failOver(w.us[0], flaps || fault == "slow")
				done := w.now
				w.awaitWrite(f.NewCluster)
				took = max(took, w.now-began)
				w.awaitVoters("us", w.survivors...)
				w.runFor(w.upTo(time.Second))
				w.healLinks()
				back := w.now
				// restart the region so that the check can read its disks
				if flaps = false; fault == "permanently lost" {
					for _, p := range w.eu {
						p.start()
					}
				}
				w.awaitFenced(w.eu...)
				w.checkHistory(w.us[1], w.eu...)
				last := w.lastAck(f.Cluster)
				if window = max(window, last-back); last > done && (w.lease > 0 || fault == "permanently lost") {
					t.Errorf("the lost side acknowledged a write %v after the failover", last-done)
				}
			})
			if t.Logf("at most %v from the command to a write, and %v from link recovery to the fence", took, window); took > 10*time.Second || window > 500*time.Millisecond {
				t.Fail()
			}
		})
	}
}

// TestTwoOperators requests failovers to different regions concurrently, while survivors lose power
// at random steps.
func TestTwoOperators(t *testing.T) {
	eachSeed(t, func(t *testing.T, seed int) {
		w := newWorld(t, seed, 0)
		w.cutOff()
		r := failover.Request{Confirm: true, Cluster: w.us[0].ClusterID()}
		first := w.startCommand(w.us[0], r)
		w.runFor(w.upTo(300 * time.Millisecond))
		second := w.startCommand(w.ap[0], r)
		w.runFor(time.Second)
		for range seed % 4 {
			w.runFor(w.upTo(time.Second))
			p := w.survivors[w.rand.IntN(4)]
			crash(p)
			p.start()
		}
		w.must(w.awaitCommand(first).err)
		w.must(w.awaitCommand(second).err)
		if first.plan.NewCluster != second.plan.NewCluster {
			t.Fatalf("two ledgers: %+v and %+v", first.plan, second.plan)
		}
		w.awaitVoters(first.plan.Region, w.survivors...)
		w.healLinks()
		w.awaitFenced(w.eu...)
		w.checkHistory(w.us[0], w.eu...)
	})
}

// TestPowerCutAtAnyStep crashes all survivors during a failover. Another operator's command must
// complete it.
func TestPowerCutAtAnyStep(t *testing.T) {
	eachSeed(t, func(t *testing.T, seed int) {
		w := newWorld(t, seed, 0)
		w.cutOff()
		r := failover.Request{Confirm: true, Cluster: w.us[0].ClusterID()}
		w.us[0].BeginFailover(r)
		w.runFor(time.Duration(4+(9+seed*3)%20) * heartbeat)
		crash(w.survivors...)
		for _, p := range w.survivors {
			p.start()
		}
		c := w.awaitCommand(w.startCommand(w.ap[1], r))
		w.must(c.err)
		w.awaitVoters(c.plan.Region, w.survivors...)
		w.healLinks()
		w.awaitFenced(w.eu...)
		w.checkHistory(w.us[0], w.eu...)
	})
}

// TestTheLongestLogIsElsewhere checks that region us obtains the entries that only ap had, without
// copying segments, and that a fence spreads to peers and survives a crash.
func TestTheLongestLogIsElsewhere(t *testing.T) {
	w := newWorld(t, 1, 0)
	w.setLinks(w.eu, w.us, link{cut: true})
	w.runFor(time.Second)
	w.cutOff()
	had, copied := w.ap[0].Ledger().NextSeq(), w.us[0].bulk+w.us[1].bulk
	f := w.failOver(w.us[0], false)
	w.awaitVoters("us", w.survivors...)
	if f.Size < had || w.us[0].bulk+w.us[1].bulk != copied {
		t.Errorf("%d of %d entries are kept, with %d requests for segments", f.Size, had, w.us[0].bulk+w.us[1].bulk-copied)
	}
	w.setLinks(w.eu[2:], w.ap, link{})
	w.awaitFenced(w.eu...)
	w.setLinks(w.eu, w.all, link{cut: true})
	crash(w.eu...)
	for _, p := range w.eu {
		p.start()
	}
	w.awaitFenced(w.eu...)
	w.checkHistory(w.us[0], w.eu...)
}

// TestTheHeadCrashesAsTheLeader checks that survivors that have had contact with the new leader,
// but lack its log, vote for it again.
func TestTheHeadCrashesAsTheLeader(t *testing.T) {
	w := newWorld(t, 1, 0)
	w.setLinks(w.eu, w.ap, link{cut: true})
	w.runFor(time.Second)
	w.cutOff()
	c := w.startCommand(w.ap[0], failover.Request{Confirm: true})
	w.await("the new leader", w.ap, func(s nodeapi.Status) bool { return s.Leader != 0 })
	head := w.all[w.ap[0].Status().Leader-1]
	crash(head)
	head.start()
	w.must(w.awaitCommand(c).err)
	w.awaitVoters("ap", w.survivors...)
}

// TestPausedRegionChecksForFailover resumes a paused region, with its leader and quorum, after a
// second failover. It must neither acknowledge the write that was in flight, nor accept new ones.
func TestPausedRegionChecksForFailover(t *testing.T) {
	eachSeed(t, func(t *testing.T, seed int) {
		w := newWorld(t, seed, 0)
		leader := w.all[w.eu[0].Status().Leader-1]
		put := func(key string) *node.Pending {
			leader.woken = true
			return leader.Driver().Begin(&ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte(key)}}}, w.clock().Add(time.Hour))
		}
		inFlight := put("before")
		w.runFor(timeStep) // the leader appends the write, but cannot commit it yet
		pause := func(on bool) {
			for _, p := range w.eu {
				p.paused = on
			}
		}
		pause(true)
		w.setLinks(w.eu, w.survivors, link{cut: true}) // no messages are in flight when they resume
		w.awaitNoLeader(w.survivors)
		f := w.failOver(w.us[0], false)
		w.awaitVoters("us", w.survivors...)
		crash(w.us...)
		w.awaitNoLeader(w.ap)
		w.awaitWrite(w.failOver(w.ap[0], false).NewCluster)
		w.setLinks(w.eu, w.ap, link{slow: 300 * time.Millisecond})
		woke := w.now
		pause(false)
		put("after")
		w.awaitFenced(w.eu...)
		if _, err, done := inFlight.Outcome(); !done || err == nil {
			t.Errorf("the write that was in flight: done %v, error %v", done, err)
		}
		if _, err := leader.Ledger().Get([]byte("after"), ledger.Selector{}); !errors.As(err, new(*ledger.NotFoundError)) {
			t.Errorf("a write was accepted after the pause: %v", err)
		}
		if last := w.lastAck(f.Cluster); last > woke+3*timeStep { // earlier receipts may still be in flight
			t.Errorf("a write was acknowledged %v after the pause", last-woke)
		}
	})
}

func TestAbort(t *testing.T) {
	w := newWorld(t, 1, 0)
	w.wantRejection(w.us[0], failover.Request{Confirm: true}, "the ledger has a leader")
	w.wantRejection(w.us[0], failover.Request{Region: "moon"}, "no member is in region")
	w.cutOff()
	w.us[0].BeginFailover(failover.Request{Confirm: true})
	promised := func(s nodeapi.Status) bool { return strings.Contains(s.Fault, "promised") && s.Leader == 0 }
	w.await("the promises", w.survivors, promised)
	crash(w.us[0])
	w.us[0].start()
	w.healLinks()
	w.runFor(2 * time.Second)
	w.await("the promises to last", w.survivors, promised)
	w.must(w.awaitCommand(w.startCommand(w.ap[0], failover.Request{Confirm: true, Abort: true})).err)
	w.awaitVoters("eu", w.all...)
}

// TestForcedTwice checks that a failover with half of the replicas needs force, and that if both
// halves are forced, the later failover fences the earlier.
func TestForcedTwice(t *testing.T) {
	w := newWorld(t, 1, 0)
	w.setLinks(w.us, w.ap, link{cut: true})
	w.cutOff()
	w.wantRejection(w.us[0], failover.Request{Confirm: true}, "only 2 of the 4")
	w.failOver(w.us[0], true)
	later := w.failOver(w.ap[0], true)
	w.healLinks()
	w.awaitFenced(w.all[:5]...)
	w.awaitWrite(later.NewCluster)
}

// TestLease checks that a partitioned leader stops accepting writes and resumes after contact, and
// that a failover waits for the lease.
func TestLease(t *testing.T) {
	w := newWorld(t, 1, 8*time.Second)
	former := w.eu[0].ClusterID()
	w.cutOff()
	w.runFor(w.lease)
	if fault := w.eu[0].Status().WritesFault; !strings.Contains(fault, "regions.fence_after") {
		t.Errorf("the leader reports %q", fault)
	}
	w.setLinks(w.eu, w.ap, link{})
	w.awaitWrite(former)
	w.cutOff()
	w.failOver(w.us[0], false)
	done := w.now
	if w.runFor(time.Second); w.lastAck(former) > done {
		t.Error("both sides accept writes")
	}
}

// TestRestartedVoterAwaitsLease restarts a sole voter after a failover. It becomes the leader before
// its first tick, and must serve neither a write nor a read that is already waiting.
func TestRestartedVoterAwaitsLease(t *testing.T) {
	w := newWorld(t, 1, 2*time.Second)
	p := w.eu[0]
	for _, other := range w.eu[1:] {
		w.must(w.requestChange(p, membership.Leave, other.id))
	}
	w.awaitVoters("eu", append([]*process{p}, w.survivors...)...)
	w.cutOff()
	w.failOver(w.us[0], false)
	crash(p)
	p.phase = w.now % heartbeat // its first tick is as late as possible
	p.start()
	deadline := w.clock().Add(time.Second)
	write := p.Driver().Begin(&ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte("late")}}}, deadline)
	w.runFor(3 * timeStep)
	read := p.Driver().BeginBarrier(deadline)
	w.runFor(2 * time.Second)
	for name, request := range map[string]*node.Pending{"write": write, "read": read} {
		if _, err, done := request.Outcome(); done && err == nil {
			t.Errorf("the former leader has served a %s", name)
		}
	}
}
