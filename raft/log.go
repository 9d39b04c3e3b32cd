package raft

import (
	"fmt"
	"slices"
	"sort"
)

// raftLog is the Core's view of the log: a durable part read through LogReader, and an in-memory
// tail. An entry stays in the tail until it is both durable and dispatched as committed, so
// applying does not normally read from disk. Only a follower that applies more slowly than it
// receives evicts durable entries early, to stay within its memory limit.
//
//	start ≤ applied ≤ dispatched ≤ min(commit, durable)
//	durable ≤ written ≤ last
//	commit ≤ last
//
// After a restore, applied is less than start until the snapshot is reported as applied. Only
// entries above commit are ever replaced. The tail holds [offset, last], with offset ≤ durable+1.
// Entries between dispatched and offset, left by a restart or an eviction, are read back from the
// LogReader.
type raftLog struct {
	reader LogReader
	start  Position // last entry of the latest snapshot; its term stays known after compaction

	floor uint64 // entries below floor were replaced by a snapshot, even if the reader still has them

	tail   []Entry // tail[head:] is live; the rest is zeroed
	head   int
	offset uint64 // index of tail[head], or last+1 if the tail is empty
	bytes  uint64 // cost of the live entries

	written    uint64 // last index dispatched to the log writer
	durable    uint64 // last index that is durable and not being replaced by a pending write
	commit     uint64
	dispatched uint64 // last index dispatched to the apply loop
	applied    uint64

	applyBatches []applyBatch // dispatched batches not yet applied, oldest first
	applying     uint64       // their total cost
}

// An applyBatch is a Ready.Committed that has not been applied yet.
type applyBatch struct {
	last uint64
	cost uint64
}

func costOf(entries []Entry) uint64 { return dataBytes(entries) + uint64(len(entries))*entryOverhead }

// newLog validates the on-disk state and returns a log in which all entries are durable.
func newLog(reader LogReader, hs HardState, snap Snapshot) (*raftLog, error) {
	first, last := reader.FirstIndex(), reader.LastIndex()
	switch {
	case first == 0 || last > MaxIndex || first > last+1:
		return nil, invalidStateError("the log reports an invalid range of entries, %d to %d", first, last)
	case snap.Index > MaxIndex || snap.Term > MaxTerm || (snap.Index == 0) != (snap.Term == 0):
		return nil, invalidStateError("snapshot has an invalid position: index %d, term %d", snap.Index, snap.Term)
	case first > snap.Index+1:
		return nil, invalidStateError("the log begins at %d, but the snapshot ends at %d", first, snap.Index)
	case last < snap.Index:
		return nil, invalidStateError("the log ends at %d, before the snapshot at %d", last, snap.Index)
	case hs.Commit > last:
		return nil, invalidStateError("entry %d was committed, but the log ends at %d", hs.Commit, last)
	}
	l := &raftLog{
		reader:     reader,
		start:      Position{Index: snap.Index, Term: snap.Term},
		offset:     last + 1,
		written:    last,
		durable:    last,
		commit:     max(hs.Commit, snap.Index),
		dispatched: snap.Index,
		applied:    snap.Index,
	}
	return l, l.checkTerms(hs, first, last)
}

// checkTerms checks that terms do not decrease across the snapshot, the first and last entries, and
// the hard state.
func (l *raftLog) checkTerms(hs HardState, first, last uint64) error {
	prev, marks := uint64(0), []uint64{first, l.start.Index, last}
	if first > l.start.Index { // the snapshot's last entry has been compacted
		prev, marks = l.start.Term, []uint64{first, last}
	}
	for _, i := range marks {
		if first > last {
			break // the log is empty
		}
		t, err := l.reader.Term(i)
		if err != nil {
			return fmt.Errorf("raft: term of entry %d: %w", i, err)
		}
		if i == l.start.Index && t != l.start.Term {
			return invalidStateError("entry %d has term %d in the log and %d in the snapshot", i, t, l.start.Term)
		}
		if t == 0 || t < prev {
			return invalidStateError("entry %d has term %d after term %d", i, t, prev)
		}
		prev = t
	}
	if hs.Term < prev || hs.Term > MaxTerm {
		return invalidStateError("hard state has term %d, but the log reaches term %d", hs.Term, prev)
	}
	if hs.Term == 0 && hs.Vote != 0 {
		return invalidStateError("hard state has a vote for node %d in term 0", hs.Vote)
	}
	return nil
}

func (l *raftLog) liveEntries() []Entry { return l.tail[l.head:] }

// first returns the index of the oldest readable entry.
func (l *raftLog) first() uint64 { return max(l.reader.FirstIndex(), l.floor) }

func (l *raftLog) last() uint64 { return l.offset + uint64(len(l.tail)-l.head) - 1 }

// term returns the term of entry i, or 0 for index 0. It returns the same errors as LogReader.Term.
func (l *raftLog) term(i uint64) (uint64, error) {
	switch {
	case i == l.start.Index:
		return l.start.Term, nil
	case i > l.last():
		return 0, ErrUnavailable
	case i >= l.offset:
		return l.liveEntries()[i-l.offset].Term, nil
	case i < l.floor:
		return 0, ErrCompacted
	}
	return l.reader.Term(i)
}

// hasEntry reports whether the log contains an entry with the given index and term.
func (l *raftLog) hasEntry(index, term uint64) (bool, error) {
	if index > l.last() {
		return false, nil
	}
	t, err := l.term(index)
	return err == nil && t == term, err
}

// durableCommit returns the last index that is both committed and durable on this node. The current
// leader's log matches up to that index.
func (l *raftLog) durableCommit() uint64 { return min(l.commit, l.durable) }

// lastPosition returns the position of the last entry.
func (l *raftLog) lastPosition() (Position, error) {
	i := l.last()
	t, err := l.term(i)
	return Position{Index: i, Term: t}, err
}

// findMatchHint returns the last index in [floor, hi] whose term is at most t, or floor if there is
// none. No later entry can match a log that has term t at index hi. Terms never decrease along a
// log, so it uses binary search.
func (l *raftLog) findMatchHint(floor, hi, t uint64) (uint64, error) {
	hi = min(hi, l.last())
	if hi <= floor {
		return floor, nil
	}
	var err error
	n := sort.Search(int(hi-floor), func(i int) bool {
		et, terr := l.term(floor + 1 + uint64(i))
		if terr != nil {
			err = terr
		}
		return et > t
	})
	return floor + uint64(n), err
}

// append adds entries, which must directly follow the last entry.
func (l *raftLog) append(entries ...Entry) {
	l.tail = append(l.tail, entries...)
	l.bytes += costOf(entries)
}

// appendCommands adds one entry per command, starting at first, which must directly follow the last
// entry. The entries are constructed in place.
func (l *raftLog) appendCommands(first Position, cmds [][]byte) {
	n := len(l.tail)
	l.tail = slices.Grow(l.tail, len(cmds))[:n+len(cmds)]
	for i, cmd := range cmds {
		e := &l.tail[n+i]
		e.Index, e.Term, e.Kind, e.Data = first.Index+uint64(i), first.Term, EntryNormal, cmd
	}
	l.bytes += costOf(l.tail[n:])
}

// truncate discards the entries from index i onward. i must be above commit. The caller must also
// adjust the pending writes.
func (l *raftLog) truncate(i uint64) {
	if i <= l.offset {
		clear(l.tail)
		l.tail, l.head, l.offset, l.bytes = l.tail[:0], 0, i, 0
	} else {
		cut := l.liveEntries()[i-l.offset:]
		l.bytes -= costOf(cut)
		clear(cut)
		l.tail = l.tail[:len(l.tail)-len(cut)]
	}
	l.written = min(l.written, i-1)
	l.durable = min(l.durable, i-1)
}

// durableTo records that entries up to i are durable.
func (l *raftLog) durableTo(i uint64) { l.durable = max(l.durable, i) }

// evictIfOver evicts all durable entries, applied or not, if the tail costs more than maxBytes.
func (l *raftLog) evictIfOver(maxBytes uint64) {
	if l.bytes > maxBytes {
		l.evictThrough(l.durable)
	}
}

// commitTo advances the commit index. It never decreases it.
func (l *raftLog) commitTo(i uint64) { l.commit = max(l.commit, min(i, l.last())) }

func (l *raftLog) appliedTo(i uint64) error {
	if i < l.applied || i > l.dispatched {
		return invalidStateError("applied index %d is out of range: %d dispatched, %d already applied", i, l.dispatched, l.applied)
	}
	l.applied = i
	n := 0
	for n < len(l.applyBatches) && l.applyBatches[n].last <= i {
		l.applying -= l.applyBatches[n].cost
		n++
	}
	l.applyBatches = slices.Delete(l.applyBatches, 0, n)
	return nil
}

// compactTo moves the start of the log to an applied entry. The reader may then discard earlier
// entries.
func (l *raftLog) compactTo(i, term uint64) error {
	if i > l.applied {
		return invalidStateError("cannot compact to entry %d: the applied index is %d", i, l.applied)
	}
	t, err := l.term(i)
	if err != nil {
		return err
	}
	if t != term {
		// The snapshot describes another history than the entries that it would replace.
		return invalidStateError("entry %d has term %d in the log and %d in the snapshot", i, t, term)
	}
	l.start = Position{Index: i, Term: t}
	return nil
}

// restore resets the log to start at a snapshot. If keep is set, the log durably contains the
// snapshot's last entry and is retained; otherwise it is discarded. The covered entries are then
// considered durable, committed and dispatched, but not yet applied.
func (l *raftLog) restore(at Position, keep bool) {
	if keep {
		l.evictThrough(at.Index)
	} else {
		clear(l.tail)
		l.tail, l.head, l.offset, l.bytes = l.tail[:0], 0, at.Index+1, 0
		l.written, l.durable, l.floor = at.Index, at.Index, at.Index+1
	}
	l.start = at
	l.commit, l.dispatched = max(l.commit, at.Index), at.Index
}

func (l *raftLog) hasUnwritten() bool { return l.written < l.last() }

// takeUnwritten returns a copy of the entries not yet dispatched to the log writer and marks them
// dispatched.
func (l *raftLog) takeUnwritten() []Entry {
	if !l.hasUnwritten() {
		return nil
	}
	out := slices.Clone(l.liveEntries()[l.written+1-l.offset:])
	l.written = l.last()
	return out
}

// hasCommitted reports whether entries are ready to apply. Entries after a snapshot wait until the
// snapshot is installed.
func (l *raftLog) hasCommitted(maxApplying uint64) bool {
	return l.dispatched < min(l.commit, l.durable) && l.applying < maxApplying && l.applied >= l.start.Index
}

// takeCommitted returns a copy of the next entries to apply and evicts them from the tail.
func (l *raftLog) takeCommitted(maxBytes, maxApplying uint64) ([]Entry, error) {
	if !l.hasCommitted(maxApplying) {
		return nil, nil
	}
	out, err := l.slice(l.dispatched+1, min(l.commit, l.durable)+1, maxBytes)
	if err != nil {
		return nil, err
	}
	l.dispatched += uint64(len(out))
	h := applyBatch{last: l.dispatched, cost: costOf(out)}
	l.applyBatches = append(l.applyBatches, h)
	l.applying += h.cost
	l.evictThrough(l.dispatched)
	return out, nil
}

// slice returns a copy of entries [lo, hi), limited to maxBytes of Data but at least one entry. A
// read from disk stops at the start of the tail.
func (l *raftLog) slice(lo, hi, maxBytes uint64) ([]Entry, error) {
	if lo >= l.offset {
		from := l.liveEntries()[lo-l.offset : hi-l.offset]
		n, size := 0, uint64(0)
		for n < len(from) && (n == 0 || size+uint64(len(from[n].Data)) <= maxBytes) {
			size += uint64(len(from[n].Data))
			n++
		}
		return slices.Clone(from[:n]), nil
	}
	if lo < l.floor {
		return nil, ErrCompacted
	}
	hi = min(hi, l.offset)
	out, err := l.reader.Entries(lo, hi, maxBytes)
	if err != nil {
		return nil, err
	}
	if len(out) == 0 || uint64(len(out)) > hi-lo || out[0].Index != lo || out[len(out)-1].Index != lo+uint64(len(out))-1 {
		// Callers count the entries to advance their index, so they would skip or repeat some.
		return nil, invalidStateError("the log reader returned the wrong entries for [%d, %d)", lo, hi)
	}
	return out, nil
}

// evictThrough removes entries up to index i from the tail. It compacts the array once half of it
// is free, which takes amortized constant time.
func (l *raftLog) evictThrough(i uint64) {
	if i < l.offset {
		return
	}
	gone := l.liveEntries()[:i+1-l.offset]
	l.bytes -= costOf(gone)
	l.offset += uint64(len(gone))
	l.head += len(gone)
	clear(gone)
	if l.head >= len(l.tail)-l.head {
		n := copy(l.tail, l.liveEntries())
		clear(l.liveEntries()) // the slots between the copy and head are already zeroed
		l.tail, l.head = l.tail[:n], 0
	}
}
