package ledger

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/vfs"
)

// With Options.RemoteMeta a ledger is the reader of an archive, and has no file but its manifest. What a table keeps in memory
// (footer, properties, index, filters, the upper part of its tree) lies in one piece at the object's end, and the manifest
// tells where it begins. So a segment is opened with one request for that piece and one for its last tile of leaves, and many
// segments are opened at a time. Other tiles, of leaves and of the seq index, are read when they are needed, as blocks are.

const (
	remoteOpens = 16        // segments being opened at one time
	remoteBytes = 128 << 20 // of pieces held for that at one time
	remotePiece = 4 << 20   // bytes of one request
	// maxRemotePiece is the largest piece that is held. Of a larger one the table reads what it needs, and keeps no
	// partitions.
	maxRemotePiece = 96 << 20
)

// openRemotes opens all segments of a state over their objects alone. After an error none stays open.
func (s *segments) openRemotes(state *manifest.State) ([]*table, error) {
	tables := make([]*table, len(state.Segments))
	room := semaphore.NewWeighted(remoteBytes)
	group, ctx := errgroup.WithContext(s.closing)
	group.SetLimit(remoteOpens)
	for i, g := range state.Segments {
		group.Go(func() error {
			n := min(int64(g.Object.Bytes-remoteFrom(g)), remoteBytes)
			if err := room.Acquire(ctx, n); err != nil {
				return err
			}
			defer room.Release(n)
			var err error
			tables[i], err = s.openRemote(g)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		for _, t := range tables {
			if t != nil {
				t.release()
			}
		}
		return nil, err
	}
	return tables, nil
}

// remoteFrom is where the part of an object begins that its table keeps in memory; the object's end when that part is too
// large.
func remoteFrom(g manifest.Segment) uint64 {
	from := sstable.ResidentFrom(g.Object.MetaOffset, g.Entries)
	if from > g.Object.Bytes || g.Object.Bytes-from > maxRemotePiece {
		return g.Object.Bytes
	}
	return from
}

// openRemote opens a segment over its object alone, or takes the table of Options.Earlier.
func (s *segments) openRemote(g manifest.Segment) (*table, error) {
	if s.opts.Cold == nil {
		return nil, fmt.Errorf("segment %s: %w", infoOf(g).ID, ErrNoCold)
	}
	if !g.Object.Exists() {
		return nil, fmt.Errorf("segment %s: %w", infoOf(g).ID, ErrNoObject)
	}
	t := &table{first: g.FirstSeq, last: g.LastSeq, owner: s, object: g.Object}
	t.refs.Store(1)
	if s.takeOver(t) {
		return t, nil
	}
	err := t.openRemote(g, false)
	if corrupt := (*vfs.CorruptError)(nil); errors.As(err, &corrupt) { // perhaps only in a cached copy, or on the way
		err = t.openRemote(g, true)
	}
	return t, t.failed(err)
}

func (t *table) openRemote(g manifest.Segment, fresh bool) error {
	src, err := t.owner.opts.Cold.Open(g.Object, nil)
	if err != nil {
		return err
	}
	held := &bufferedTail{forwardingSource: forwardingSource{src}, from: int64(remoteFrom(g))}
	if err := held.load(fresh); err != nil {
		return err
	}
	defer held.drop()
	expect := infoOf(g)
	expect.Bytes = g.Object.Bytes
	if t.Table, err = sstable.Open(held, sstable.Options{Cache: t.owner.cache, Expect: &expect}); err != nil {
		return err
	}
	if t.MetaOffset() != g.Object.MetaOffset {
		return &vfs.CorruptError{File: src.Name(), Reason: fmt.Sprintf("its meta tail begins at %d, the manifest says %d",
			t.MetaOffset(), g.Object.MetaOffset)}
	}
	t.nodes, err = t.LedgerNodes()
	return err
}

// takeOver makes t share the table that the earlier ledger has of the same object.
func (s *segments) takeOver(t *table) bool {
	if s.opts.Earlier == nil {
		return false
	}
	v, err := s.opts.Earlier.acquire()
	if err != nil {
		return false
	}
	defer v.release()
	from := v.tableOf(t.first)
	if from == nil || from.first != t.first || from.last != t.last || from.object != t.object || from.file != nil {
		return false
	}
	t.Table = from.Table
	t.nodes = s.opts.Earlier.tree.Load().Level8(t.first, t.last+1)
	return true
}

// cacheFor returns the block cache of a ledger: its own, or that of Options.Earlier, whose tables it may share.
func cacheFor(o Options) *sstable.BlockCache {
	if o.Earlier != nil {
		return o.Earlier.cache
	}
	return sstable.NewBlockCache(o.BlockCacheBytes)
}

// bufferedTail is a source whose end is in memory while a table is opened.
type bufferedTail struct {
	forwardingSource
	from int64
	held atomic.Pointer[[]byte]
}

// load reads the end; with fresh set, not from any copy of the object.
func (h *bufferedTail) load(fresh bool) error {
	size := h.Size()
	if h.from >= size {
		return nil
	}
	read := h.Source.ReadAt
	if fresh {
		read = h.ReadFresh
	}
	b := make([]byte, size-h.from)
	for at := int64(0); at < int64(len(b)); at += remotePiece {
		piece := b[at:min(at+remotePiece, int64(len(b)))]
		if n, err := read(piece, h.from+at); n < len(piece) {
			if err == nil || errors.Is(err, io.EOF) {
				err = &vfs.CorruptError{File: h.Name(), Offset: h.from + at + int64(n), Reason: "the object ends early"}
			}
			return err
		}
	}
	h.held.Store(&b)
	return nil
}

// drop frees the memory. Later reads go to the store.
func (h *bufferedTail) drop() { h.held.Store(nil) }

// ReadAt implements segfile.Source.
func (h *bufferedTail) ReadAt(p []byte, off int64) (int, error) {
	b := h.held.Load()
	if b == nil || off < h.from || off >= h.Size() {
		return h.Source.ReadAt(p, off)
	}
	n := copy(p, (*b)[off-h.from:])
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}
