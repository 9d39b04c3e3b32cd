package ledger

import "github.com/scribe-ledger/scribe/tlog"

// Newest-version and range proofs need the entries sorted by key, in a tree whose root the ledger
// records. For entries that are not in a segment yet, a tree command builds that tree in memory.
//
// The command carries no root. Every replica computes the root when it applies the command, so a
// replica that computes a wrong root has a different ledger tree from the others. No quorum signs
// that tree, and the next root check stops the replica.
//
// A tree and its record are always in the same memtable. The manifest therefore stores nothing
// about trees: replaying the log from a seal point rebuilds them, and installing the memtable's
// segment makes them obsolete.

// applyTree records the next tree of the active memtable. It does nothing if the trees already
// cover the first size entries. It also does nothing while an earlier segment is unrecorded, so
// that each record extends or replaces the end of the recorded ranges.
func (a *applier) applyTree(size uint64, now int64) error {
	if a.active.TreesEnd() >= size || a.l.partition.Load().size() != a.active.First() {
		return nil
	}
	x := a.active.NextTree()
	if x == nil {
		return nil
	}
	if err := a.appendDescriptor(x.Descriptor(), now); err != nil {
		return err
	}
	a.active.AddTree(x, a.next-1)
	a.indexes.fences = fencePlan{start: x.End()}
	a.l.metrics.trees.Inc()
	a.l.metrics.treeEntries.Add(float64(x.Descriptor().Entries))
	return nil
}

// appendDescriptor appends and publishes the entry that records a segment or a tree.
func (a *applier) appendDescriptor(d tlog.Descriptor, now int64) error {
	value := d.Append(nil)
	a.append(&Entry{Value: value, Record: tlog.Record{Op: tlog.OpSegment, Seq: a.next, Time: now, Key: []byte(d.ID()),
		ValueSize: uint64(len(value))}}, false)
	return a.publish()
}

// ProofCoverage describes how far newest-version and range proofs reach.
type ProofCoverage struct {
	Sorted uint64 // entries in the installed segments and in the trees that follow them
	Sealed uint64 // entries before the active memtable; no tree is recorded until they are installed
	// Written is the number of entries up to the last put or delete that is not in a segment, or 0
	// if there is none. Only records of segments and trees (tlog.OpSegment) follow that put or
	// delete.
	Written uint64
}

// ProofCoverage returns the current coverage.
func (l *Ledger) ProofCoverage() ProofCoverage {
	v := l.peekView()
	c := ProofCoverage{Sorted: v.oldestMemtable().TreesEnd(), Sealed: v.active.First(), Written: v.active.WritesEnd()}
	for _, s := range v.sealed {
		c.Written = max(c.Written, s.mem.WritesEnd())
	}
	return c
}
