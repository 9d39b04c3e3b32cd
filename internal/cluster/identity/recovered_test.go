package identity

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// Across two recoveries, the log files keep the first cluster's ID.
func TestRecoverKeepsNodeAndLedger(t *testing.T) {
	const third = "00000000000000000000000000000003"
	r := &Record{Format: 1, NodeID: 1, ClusterID: first, Instance: 5}
	once := r.Recover(second, []MovedMember{{NodeID: 1, RaftAddr: "b:1"}}, nil)
	twice := once.Recover(third, nil, &MembersEntry{Index: 9, Term: 3})
	if r.Recovered != nil || once.Unfinished() || !twice.Unfinished() {
		t.Errorf("%+v, %+v, %+v", r, once, twice)
	}
	if twice.NodeID != 1 || twice.Instance != 5 || twice.ClusterID != third || twice.LedgerID() != first || twice.LogCluster() != first {
		t.Errorf("%+v", twice)
	}
	if !slices.Equal(twice.Former(), []string{first, second}) || len(twice.Listed()) != 1 || twice.Level() != levelRecovered {
		t.Errorf("%+v, %+v", twice, twice.Recovered)
	}
}

// After power loss at any step, the next call finishes the recovery and the log has the entry
// exactly once.
func TestFinishRecoveryAfterCrash(t *testing.T) {
	mem := newDir(t)
	log := openLog(t, mem, first)
	if err := errors.Join(log.Append(&raft.HardState{Term: 2}, []raft.Entry{{Index: 1, Term: 1}, {Index: 2, Term: 2}}), log.Close()); err != nil {
		t.Fatal(err)
	}
	r := (&Record{Format: 1, NodeID: 1, ClusterID: first, Instance: 5}).Recover(second, nil, &MembersEntry{Index: 3, Term: 3, Members: []byte("m")})
	if err := r.Write(mem, "d"); err != nil {
		t.Fatal(err)
	}
	var disks []*vfs.Mem
	rnd := rand.New(rand.NewPCG(1, 2))
	watched := vfs.NewInject(mem, vfs.OnOp(func(op vfs.Op) {
		if op.Kind.Mutates() {
			for _, keep := range []vfs.Keep{vfs.KeepNone, vfs.KeepAll, vfs.KeepRandom} {
				disks = append(disks, mem.CrashClone(vfs.CrashOptions{Keep: keep, Rand: rnd}))
			}
		}
	}))
	finish := func(fsys vfs.FS) {
		t.Helper()
		r, err := Read(fsys, "d")
		if err != nil {
			t.Fatal(err)
		}
		log := openLog(t, fsys, first)
		defer log.Close()
		if err := r.FinishRecovery(fsys, "d", log); err != nil {
			t.Fatal(err)
		}
		if term, err := log.Term(3); err != nil || term != 3 || log.LastIndex() != 3 || log.HardState() != (raft.HardState{Term: 3, Vote: 1, Commit: 3}) {
			t.Errorf("entry 3 of %d has term %d, %v; %+v", log.LastIndex(), term, err, log.HardState())
		}
		if r, err := Read(fsys, "d"); err != nil || r.Unfinished() || r.ClusterID != second {
			t.Errorf("%+v, %v", r, err)
		}
	}
	finish(watched)
	between := 0
	for _, disk := range disks {
		if r, err := Read(disk, "d"); err == nil && r.Unfinished() {
			between++
		}
		finish(disk)
	}
	if between == 0 || between == len(disks) {
		t.Errorf("of %d crash images, %d were unfinished", len(disks), between)
	}
}

// A log that ends at another index is not the one that was recovered.
func TestFinishRecoveryOfAnotherLog(t *testing.T) {
	fsys := newDir(t)
	log := openLog(t, fsys, first)
	defer log.Close()
	r := (&Record{Format: 1, NodeID: 1, ClusterID: first}).Recover(second, nil, &MembersEntry{Index: 3, Term: 3})
	if err := r.FinishRecovery(fsys, "d", log); !errors.As(err, new(*RefusedError)) || log.LastIndex() != 0 {
		t.Errorf("%v, and the log ends at %d", err, log.LastIndex())
	}
}

// A member is dialed at its new address until the log's address changes. After that the log is
// authoritative, even if it returns to the old address.
func TestMovedUntilSettled(t *testing.T) {
	at := func(addr string) raft.Member { return raft.Member{ID: 1, Role: raft.Voter, RaftAddr: addr} }
	committed := func(addr string) raft.Membership {
		m, err := raft.NewMembership(at(addr))
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	r := &Recovered{Former: []string{first}, Members: []MovedMember{{1, "new:1", "old:1"}}}
	if got := r.Moved(at("old:1")).RaftAddr; got != "new:1" {
		t.Errorf("it is dialled at %s", got)
	}
	if r.Settled(committed("old:1")) != r {
		t.Error("the old address is forgotten while the log has it")
	}
	next := r.Settled(committed("new:1"))
	if got := next.Moved(at("old:1")).RaftAddr; next == r || got != "old:1" || next.Settled(committed("old:1")) != next {
		t.Errorf("it went back, and is dialled at %s", got)
	}
	if got := (*Recovered)(nil).Moved(at("old:1")).RaftAddr; got != "old:1" {
		t.Errorf("without a recovery it is dialled at %s", got)
	}
}
