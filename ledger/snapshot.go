package ledger

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// Snapshot returns the state that the manifest on disk holds, encoded, and the raft index it is as of: together with
// the segments it names it is the snapshot of this state machine. ErrRebuilding while there is none.
func (l *Ledger) Snapshot() (encoded []byte, index uint64, err error) {
	if l.absent.Load() {
		return nil, 0, ErrRebuilding
	}
	state := l.peek().state
	return state.Encode(), state.AppliedIndex, nil
}

// Held is a state that another member copies. The files of its segments are kept until Release, even when they are merged
// meanwhile.
type Held struct {
	l     *Ledger
	state *manifest.State
	refs  []*table
}

// Hold holds the state that the manifest on disk has. ErrRebuilding while there is none.
func (l *Ledger) Hold() (*Held, error) {
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release() // the tables alone are held, and no memtables: it may be for long
	for _, t := range v.tables {
		t.refs.Add(1)
	}
	return &Held{l: l, state: v.state, refs: v.tables}, nil
}

// Snapshot is Ledger.Snapshot of the state held.
func (h *Held) Snapshot() (encoded []byte, index uint64) {
	return h.state.Encode(), h.state.AppliedIndex
}

// OpenSegment is Ledger.OpenSegment of the state held.
func (h *Held) OpenSegment(part SegmentPart) (*SegmentFile, error) {
	if !slices.ContainsFunc(h.state.Segments, func(s manifest.Segment) bool { return partOf(s) == part }) {
		return nil, fmt.Errorf("%w: %s", ErrNoSegment, part.ID())
	}
	return h.l.openSegmentFile(part)
}

// State is the state held.
func (h *Held) State() *manifest.State { return h.state }

// ReadSegment opens the bytes of the state's segment i, unchecked: its file, or its object if it is evicted.
func (h *Held) ReadSegment(ctx context.Context, i int) (r io.ReadCloser, size uint64, err error) {
	t := h.refs[i]
	if t.cold() {
		r, err = h.l.opts.Cold.Fetch(ctx, t.object, 0, t.object.Bytes)
		return r, t.object.Bytes, t.failed(err)
	}
	n, err := t.file.Size()
	return io.NopCloser(io.NewSectionReader(t.file, 0, n)), uint64(n), err
}

// Release lets the files go. It is called once.
func (h *Held) Release() { releaseAll(h.refs) }
