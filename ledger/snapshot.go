package ledger

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// Snapshot returns the encoded manifest on disk and its Raft index. The manifest and the segments
// that it lists form the state machine's snapshot. It returns ErrRebuilding if there is no state.
func (l *Ledger) Snapshot() (encoded []byte, index uint64, err error) {
	if l.rebuilding.Load() {
		return nil, 0, ErrRebuilding
	}
	state := l.peekView().state
	return state.Encode(), state.AppliedIndex, nil
}

// Held is a snapshot retained for transfer to another member. Its segment files are kept until
// Release, even if they are compacted.
type Held struct {
	l     *Ledger
	state *manifest.State
	refs  []*table
	// captured holds the files of the segments after those in refs; see Capture.
	captured [][]byte
	yields   bool // see YieldToEviction
}

// Hold retains the state in the manifest on disk. It returns ErrRebuilding if there is no state.
func (l *Ledger) Hold() (*Held, error) {
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release() // a hold may be long-lived, so it retains tables but not memtables
	for _, t := range v.tables {
		t.refs.Add(1)
	}
	h := &Held{l: l, state: v.state, refs: v.tables}
	l.holds.add(h)
	return h, nil
}

// Snapshot is like Ledger.Snapshot, for the held state.
func (h *Held) Snapshot() (encoded []byte, index uint64) {
	// A receiver with a smaller disk needs the objects that were recorded after the seal point too.
	state, err := withObjects(h.state, h.l.Objects())
	if err != nil {
		state = h.state
	}
	return state.Encode(), state.AppliedIndex
}

// OpenSegment is like Ledger.OpenSegment, for the held state.
func (h *Held) OpenSegment(part SegmentPart) (*SegmentFile, error) {
	if !slices.ContainsFunc(h.state.Segments, func(s manifest.Segment) bool { return partOf(s) == part }) {
		return nil, fmt.Errorf("%w: %s", ErrNoSegment, part.ID())
	}
	return h.l.openSegmentFile(part)
}

// State returns the held state.
func (h *Held) State() *manifest.State { return h.state }

// ReadSegment returns an unverified reader for segment i: its file, or its object if it is evicted.
func (h *Held) ReadSegment(ctx context.Context, i int) (r io.ReadCloser, size uint64, err error) {
	if i >= len(h.refs) {
		file := h.captured[i-len(h.refs)]
		return io.NopCloser(bytes.NewReader(file)), uint64(len(file)), nil
	}
	t := h.refs[i]
	if t.isCold() {
		r, err = h.l.readObject(ctx, t)
		return r, t.object.Bytes, t.wrapError(err)
	}
	_ = t.VerifyMeta(ctx) // rebuilds corrupt derived data; the receiver detects any other corruption
	n, err := t.file.Size()
	return io.NopCloser(io.NewSectionReader(t.file, 0, n)), uint64(n), err
}

// Release releases the files. It must be called exactly once.
func (h *Held) Release() {
	h.l.holds.remove(h)
	releaseAll(h.refs)
}

// readObject streams the object of an evicted segment. It takes the metadata tail from the local
// copy if that is intact, so that corruption in either copy alone does no harm.
func (l *Ledger) readObject(ctx context.Context, t *table) (io.ReadCloser, error) {
	o, local := t.object, &verifySource{ctx: ctx, table: t, file: t.file, name: l.segments.fileOf(t)}
	if !t.hasLocalLeaves() || local.open(l) != nil || local.verify() != nil {
		return l.opts.Cold.Fetch(ctx, o, 0, o.Bytes)
	}
	data, err := l.opts.Cold.Fetch(ctx, o, 0, o.MetaOffset)
	if err != nil {
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{io.MultiReader(data, io.NewSectionReader(t.file, 0, int64(o.Bytes-o.MetaOffset))), data}, nil
}

// maxUnsealedKeys limits the keys that Unsealed examines in each memtable.
const maxUnsealedKeys = 1_000

// Unsealed returns the number of entries that a proof must cover to include the newest version
// of every key in [start, end). It returns 0 if the segments contain those versions, and the
// ledger's size if there is neither a segment nor a tree. A nil end is unbounded.
func (l *Ledger) Unsealed(start, end []byte) (size uint64) {
	next := l.published.Load()
	if next == 0 || l.rebuilding.Load() {
		return 0
	}
	v := l.peekView()
	if v.oldestMemtable().TreesEnd() == 0 {
		return next
	}
	parts := []*memtable.Table{v.active}
	for _, s := range v.sealed {
		parts = append(parts, s.mem)
	}
	for _, m := range parts {
		c := m.Cursor(memtable.Bounds{Start: start, End: end, AsOf: next - 1})
		for examined := 0; c.Next(); examined++ {
			if examined == maxUnsealedKeys {
				return max(size, min(m.WritesEnd(), next)) // the remaining memtables are older
			}
			size = max(size, m.Seq(c.Ref())+1)
		}
	}
	return size
}
