package catchup

import (
	"testing"

	"github.com/scribe-ledger/scribe/raft"
)

// compactedLog is a log that was compacted up to an index and has no later entries.
type compactedLog uint64

func (b compactedLog) FirstIndex() uint64 { return uint64(b) + 1 }

func (b compactedLog) LastIndex() uint64 { return uint64(b) }

func (b compactedLog) Term(uint64) (uint64, error) { return 1, nil }

func (b compactedLog) Entries(_, _, _ uint64) ([]raft.Entry, error) { return nil, raft.ErrUnavailable }

func (b compactedLog) MembersEntries() ([]raft.Entry, error) { return nil, nil }

// TestUnwantedSnapshotIsClosed has the log catch up during a fetch, so that Raft rejects the
// snapshot. A repair must still be able to start.
func TestUnwantedSnapshotIsClosed(t *testing.T) {
	c := newCopyNet(t, 3)
	taker, leader := c.members[0], c.members[1]
	c.segment(6_000, c.members...)
	c.segment(6_000, leader)
	taker.fetchFrom(leader)
	c.run(func() bool { return taker.stagedCount > 0 })
	for _, data := range leader.log[len(taker.log):] {
		c.apply(data, taker)
	}
	c.flush(taker)
	index, term, members := leader.l.SealPoint()
	is, err := raft.ParseMembership(members)
	if err != nil {
		t.Fatal(err)
	}
	core, err := raft.New(raft.Config{ID: taker.id, ClusterID: raft.ClusterID{1}, Instance: 1, ElectionTicks: 10,
		ElectionMaxTicks: 20}, raft.HardState{Term: term, Commit: index},
		raft.Snapshot{Index: index, Term: term, Members: is}, compactedLog(index))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := taker.s.HandOver(core.Restore); err != nil {
		t.Fatal(err)
	}
	id := taker.l.Manifest().Segments[0].ID
	taker.corruptFile(id)
	taker.s.Repair(id, "damaged")
	c.run(func() bool { return !taker.s.AwaitsRepair(id) })
	c.checkSame(taker, leader)
}
