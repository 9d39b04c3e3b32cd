package ledger

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/vfs"
)

// With Options.RemoteMeta, a ledger reads an archive and has no local file except its manifest. A
// table's resident data (footer, properties, index, filters and upper tree levels) is contiguous at
// the end of the object, at an offset derived from the manifest. Opening a segment therefore takes
// one request for that data and one for the last tile of leaves, and many segments are opened
// concurrently. Other leaf and seq index tiles are read on demand, like blocks.

const (
	remoteOpens      = 16        // segments opened concurrently
	remoteBytes      = 128 << 20 // total bytes buffered while opening
	remoteChunkBytes = 4 << 20   // bytes per request
	// maxResidentBuffer is the largest resident data that is buffered. For larger data, the table
	// reads what it needs and keeps no partitions.
	maxResidentBuffer = 96 << 20
)

// openRemotes concurrently opens every segment listed in state from the object store, without using
// local files. If any segment fails to open, openRemotes releases the tables that it has opened and
// returns the first error.
func (s *segments) openRemotes(state *manifest.State) ([]*table, error) {
	tables := make([]*table, len(state.Segments))
	budget := semaphore.NewWeighted(remoteBytes)
	group, ctx := errgroup.WithContext(s.closing)
	group.SetLimit(remoteOpens)
	for i, g := range slices.Backward(state.Segments) { // newest first, as in openAll
		group.Go(func() error {
			n := int64(min(g.Object.Bytes-residentOffset(g), maxResidentBuffer))
			if err := budget.Acquire(ctx, n); err != nil {
				return err
			}
			defer budget.Release(n)
			var err error
			tables[i], err = s.openRemote(g)
			if err != nil {
				return err
			}
			tables[i].dropOldNodes(state.TreeSize)
			return nil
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

// residentOffset returns the offset of an object's resident data.
func residentOffset(g manifest.Segment) uint64 {
	return min(sstable.ResidentFrom(g.Object.MetaOffset, g.Entries), g.Object.Bytes)
}

// residentEnd returns the end of the data to buffer. Retained idempotency keys follow the resident
// data, and a reader of an archive never needs them. Finding where those keys start costs extra
// requests, so residentEnd looks for that offset only if there is more data than an index and its
// filters normally take.
func (s *segments) residentEnd(src segfile.Source, g manifest.Segment) (end uint64, err error) {
	from, end := residentOffset(g), g.Object.Bytes
	if end-from > 1<<20+8*g.Entries {
		end, err = sstable.ResidentEnd(src)
	}
	if end < from || s.opts.thresholds.IsExceeded("ledger.maxResidentBuffer", int(end-from), maxResidentBuffer) {
		return from, err
	}
	return end, err
}

// openRemote opens a segment from its object alone, or shares the table of Options.Earlier.
func (s *segments) openRemote(g manifest.Segment) (*table, error) {
	if s.opts.Cold == nil {
		return nil, fmt.Errorf("segment %s: %w", infoOf(g).ID, ErrNoCold)
	}
	if !g.Object.Exists() {
		return nil, fmt.Errorf("segment %s: %w", infoOf(g).ID, ErrNoObject)
	}
	t := &table{first: g.FirstSeq, last: g.LastSeq, owner: s, object: g.Object, tableState: new(tableState)}
	t.refs.Store(1)
	if s.shareEarlier(t) {
		return t, nil
	}
	t.sharers = new(atomic.Int64)
	t.sharers.Store(1)
	err := t.openRemote(g, false)
	// a cache or the transfer may be at fault
	if corrupt := (*vfs.CorruptError)(nil); errors.As(err, &corrupt) {
		err = t.openRemote(g, true)
	}
	return t, t.wrapError(err)
}

func (t *table) openRemote(g manifest.Segment, fresh bool) (err error) {
	src, err := t.owner.opts.Cold.Open(g.Object, nil)
	if err != nil {
		return err
	}
	held := &bufferedTail{forwardingSource: forwardingSource{src}, from: int64(residentOffset(g))}
	end, err := t.owner.residentEnd(src, g)
	if err != nil {
		return err
	}
	chunkBytes := t.owner.opts.thresholds.Value("ledger.remoteChunkBytes", remoteChunkBytes)
	if err := held.load(int64(end), int64(chunkBytes), fresh); err != nil {
		return err
	}
	defer held.freeBuffer()
	expect := infoOf(g)
	expect.Bytes = g.Object.Bytes
	t.Table, err = sstable.Open(held, t.owner.tableOptions(&expect))
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			t.ReleaseResident() // a retry replaces t.Table
		}
	}()
	if t.MetaOffset() != g.Object.MetaOffset {
		return &vfs.CorruptError{File: src.Name(), Reason: fmt.Sprintf("metadata tail starts at %d, but the manifest lists %d",
			t.MetaOffset(), g.Object.MetaOffset)}
	}
	t.nodes, err = t.LedgerNodes()
	return err
}

// shareEarlier makes t share the earlier ledger's table for the same object, if there is one.
func (s *segments) shareEarlier(t *table) bool {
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
	t.sharers = from.sharers
	t.sharers.Add(1)
	t.earlier = s.opts.Earlier.tree.Load()
	return true
}

// cacheFor returns a new block cache, or the cache of Options.Earlier, whose tables may be shared.
func cacheFor(o Options) *sstable.BlockCache {
	if o.Earlier != nil {
		return o.Earlier.cache
	}
	return sstable.NewBlockCache(o.BlockCacheBytes)
}

// A bufferedTail is a source whose end is buffered in memory while a table is being opened.
type bufferedTail struct {
	forwardingSource
	from int64
	held atomic.Pointer[[]byte]
}

// load buffers the object up to the offset end. If fresh is set, it bypasses caches.
func (h *bufferedTail) load(end, chunkBytes int64, fresh bool) error {
	if h.from >= end {
		return nil
	}
	read := h.Source.ReadAt
	if fresh {
		read = h.ReadFresh
	}
	b := make([]byte, end-h.from)
	for at := int64(0); at < int64(len(b)); at += chunkBytes {
		chunk := b[at:min(at+chunkBytes, int64(len(b)))]
		if n, err := read(chunk, h.from+at); n < len(chunk) {
			if err == nil || errors.Is(err, io.EOF) {
				err = &vfs.CorruptError{File: h.Name(), Offset: h.from + at + int64(n), Reason: "the object is truncated"}
			}
			return err
		}
	}
	h.held.Store(&b)
	return nil
}

// freeBuffer releases the buffer. Later reads go to the store.
func (h *bufferedTail) freeBuffer() { h.held.Store(nil) }

// ReadAt implements segfile.Source.
func (h *bufferedTail) ReadAt(p []byte, off int64) (int, error) {
	b := h.held.Load()
	if b == nil || off < h.from || off-h.from+int64(len(p)) > int64(len(*b)) {
		return h.Source.ReadAt(p, off)
	}
	return copy(p, (*b)[off-h.from:]), nil
}
