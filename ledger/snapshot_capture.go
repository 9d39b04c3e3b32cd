package ledger

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
)

// A segment's record follows the segment, so the state at a seal point cannot prove the entries of
// its last segment. A capture is a state that proves every put and delete that it has. It is taken
// after a tree command, when trees cover all writes in the memtable. Each tree becomes a segment with
// the recorded root, and the records after the last tree become one more. Those segments exist only
// in the capture. The ledger's own next segment covers them, like the output of a compaction.

// A Capture is a request for the state after a tree command.
type Capture struct {
	l *Ledger

	// The applier sets these once, under captures.mu.
	held  *Held
	point *sealed
	trees []*memtable.Tree
	keys  []sstable.RetainedKey
}

// captures holds the requests that wait for a tree command.
type captures struct {
	mu      sync.Mutex
	waiting []*Capture

	// idleFirst is the first seq of the last memtable that had no writes when a tree command was
	// applied. Only a capture proposes such a command, and every member applies it.
	idleFirst atomic.Uint64
}

// IsIdleSinceCapture reports whether the last put or delete precedes a capture on any member.
func (l *Ledger) IsIdleSinceCapture() bool {
	c := l.ProofCoverage()
	return c.Written == 0 && c.Sealed == l.captures.idleFirst.Load()
}

// BeginCapture requests a capture. The caller must then have TreeForCapture applied, and call End.
func (l *Ledger) BeginCapture() *Capture {
	c := &Capture{l: l}
	l.captures.mu.Lock()
	defer l.captures.mu.Unlock()
	l.captures.waiting = append(l.captures.waiting, c)
	return c
}

// TreeForCapture returns the size for a tree command that completes a capture. The command appends
// no entry if trees already cover all writes.
func (l *Ledger) TreeForCapture() uint64 { return max(l.ProofCoverage().Written, 1) }

// completeCaptures completes the waiting captures, if the state after the log entry at index allows
// it.
func (a *applier) completeCaptures(index, term uint64) {
	l, m := a.l, a.active
	if m.WritesEnd() == 0 {
		l.captures.idleFirst.Store(m.First())
	}
	l.captures.mu.Lock()
	defer l.captures.mu.Unlock()
	// In a larger memtable, a tree can end inside a batch.
	if len(l.captures.waiting) == 0 || m.WritesEnd() > m.TreesEnd() || a.next-m.First() > memtable.MaxTreeEntries ||
		l.partition.Load().size() != m.First() {
		return
	}
	l.captures.waiting = slices.DeleteFunc(l.captures.waiting, func(c *Capture) bool {
		held, err := l.Hold()
		if err != nil {
			return false
		}
		if held.state.TreeSize != m.First() { // a flush is in progress
			held.Release()
			return false
		}
		c.held, c.point, c.trees = held, a.sealPoint(index, term), m.Trees()
		c.keys = slices.Clone(c.point.retained.keys)
		return true
	})
}

// End returns the captured state, which the caller must release. It returns nil if no tree command
// since BeginCapture left a state that could be captured. The result cannot be sent to a member.
func (c *Capture) End() (*Held, error) {
	c.l.captures.mu.Lock()
	c.l.captures.waiting = slices.DeleteFunc(c.l.captures.waiting, func(other *Capture) bool { return other == c })
	c.l.captures.mu.Unlock()
	if c.held == nil || c.point.last+1 == c.held.state.TreeSize {
		return c.held, nil
	}
	if err := c.addSegments(); err != nil {
		c.held.Release()
		return nil, err
	}
	return c.held, nil
}

// addSegments extends the held state by the captured part of the memtable.
func (c *Capture) addSegments() error {
	state, point, m := *c.held.state, *c.point, c.point.mem
	state.Segments = slices.Clone(state.Segments)
	for _, x := range c.trees {
		refs := make([]memtable.Ref, x.Descriptor().Entries)
		for i := range refs {
			refs[i] = x.At(uint64(i))
		}
		g, err := c.buildSegment(state.TreeSize, refs)
		if err != nil {
			return err
		}
		if err := sameDescriptor(x.Descriptor(), descriptorOf(infoOf(g))); err != nil {
			return err
		}
		state.Segments, state.TreeSize = append(state.Segments, g), x.End()
		point.partition = point.partition.withRecorded(manifest.Recorded{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Root: g.Root})
	}
	var records []memtable.Ref // their segment order is their seq order
	for seq := state.TreeSize; seq <= point.last; seq++ {
		records = append(records, m.At(seq))
	}
	g, err := c.buildSegment(state.TreeSize, records)
	if err != nil {
		return err
	}
	c.held.state, err = point.stateAfter(&state, g)
	return err
}

// buildSegment builds a segment in memory and adds it to the held files. refs has the entries from
// first on, in segment order.
func (c *Capture) buildSegment(first uint64, refs []memtable.Ref) (manifest.Segment, error) {
	var file bytes.Buffer
	end := first + uint64(len(refs))
	w, err := sstable.NewWriter(&file, first, end-1, c.l.opts.writerOptions(0, nil))
	var e Entry
	for i := 0; i < len(refs) && err == nil; i++ {
		loadEntry(c.point.mem, refs[i], &e)
		err = w.Add(&e)
	}
	if err != nil {
		return manifest.Segment{}, err
	}
	w.SetRetainedKeys(sstable.SortRetainedKeys(slices.DeleteFunc(slices.Clone(c.keys), func(k sstable.RetainedKey) bool {
		return k.FirstSeq < first || k.FirstSeq >= end
	})))
	nodes, err := c.l.readLevel8(first, end)
	if err != nil {
		return manifest.Segment{}, err
	}
	w.SetLedgerNodes(nodes)
	info, err := w.Finish()
	c.held.captured = append(c.held.captured, file.Bytes())
	return segmentOf(info), err
}
