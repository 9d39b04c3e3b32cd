package failover

import (
	"log/slog"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// pulseWorld runs the trackers of two members, whose instances are ten times their IDs.
type pulseWorld struct {
	now      time.Time
	starts   uint32
	disks    map[uint64]*vfs.Mem
	trackers map[uint64]*PulseTracker // of the members that run
}

func newPulseWorld(t *testing.T) *pulseWorld {
	w := &pulseWorld{now: time.Unix(1_800_000_000, 0), disks: map[uint64]*vfs.Mem{}, trackers: map[uint64]*PulseTracker{}}
	for id := uint64(1); id <= 2; id++ {
		w.disks[id] = vfs.NewMem()
		testkit.NoError(t, w.disks[id].MkdirAll("data"))
		w.start(id)
	}
	w.run(time.Minute)
	return w
}

func (w *pulseWorld) start(id uint64) {
	w.starts++
	status := &raft.Status{Members: raft.Membership{Members: []raft.Member{{ID: 1}, {ID: 2}}}}
	w.trackers[id] = NewPulseTracker(PulseHost{NodeID: id, Instance: identity.Instance(10 * id), NewSeries: w.starts,
		FS: w.disks[id], Dir: "data", Logger: slog.New(slog.DiscardHandler),
		Now:    func() time.Time { return w.now },
		Status: func() *raft.Status { return status },
		Send: func(to uint64, own identity.MemberPulse) {
			if receiver := w.trackers[to]; receiver != nil {
				receiver.Receive(own)
			}
		}})
}

func (w *pulseWorld) run(d time.Duration) {
	for range d / PulsePause {
		w.now = w.now.Add(PulsePause)
		for _, tracker := range w.trackers {
			tracker.Step()
		}
	}
}

// recoverFirst returns a recovery of the present state of member 1's directory.
func (w *pulseWorld) recoverFirst(t *testing.T) *identity.Failover {
	pulses, err := identity.ReadPulses(w.disks[1], "data")
	testkit.NoError(t, err)
	return &identity.Failover{Head: 1, Instances: map[uint64]uint64{1: 10}, Pulse: pulses.Of(1, 10)}
}

func TestPulseExposesCopy(t *testing.T) {
	w := newPulseWorld(t)
	copied := w.recoverFirst(t)
	if w.trackers[2].hasSurvivorRunSince(copied) || !w.trackers[1].hasSurvivorRunSince(copied) {
		t.Error("only the original can expose a copy that has its newest pulse")
	}
	w.run(2*pulsePeriod + time.Second)
	delete(w.trackers, 1)
	w.start(2)
	if !w.trackers[2].hasSurvivorRunSince(copied) {
		t.Error("a restarted member has forgotten that the original has run since the copy")
	}
	if w.trackers[2].hasSurvivorRunSince(w.recoverFirst(t)) {
		t.Error("the recovery of the original is void")
	}
}

func TestOldImageDoesNotVoidRecovery(t *testing.T) {
	w := newPulseWorld(t)
	image := w.disks[1].CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
	w.run(time.Minute)
	recovery := w.recoverFirst(t)
	w.disks[1] = image
	w.start(1)
	w.run(time.Second)
	if w.trackers[1].hasSurvivorRunSince(recovery) || w.trackers[2].hasSurvivorRunSince(recovery) {
		t.Error("an old image of the survivor makes its recovery void")
	}
}

func TestUnwrittenOrLostPulseDoesNotVoidRecovery(t *testing.T) {
	w := newPulseWorld(t)
	w.disks[1].SetLimit(1)
	w.run(time.Minute)
	other := w.trackers[2]
	if other.hasSurvivorRunSince(w.recoverFirst(t)) {
		t.Error("the survivor has sent a count that it could not store")
	}

	w.disks[1].SetLimit(0)
	delete(w.trackers, 2)
	testkit.NoError(t, w.disks[1].Remove("data/"+identity.PulseName))
	if other.hasSurvivorRunSince(w.recoverFirst(t)) {
		t.Error("a recovery without a pulse is void")
	}
	w.start(1)
	w.run(time.Second)
	if other.hasSurvivorRunSince(w.recoverFirst(t)) {
		t.Error("a recovery is void because its survivor has started counting again")
	}
}
