package ledger

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A SegmentPart identifies one member's file of a segment by content and size. Members may encode
// the same segment with different block sizes and compression.
type SegmentPart struct {
	FirstSeq, LastSeq uint64
	Root              merkle.Hash
	Bytes             uint64
}

// ID returns the segment ID.
func (p SegmentPart) ID() string { return tlog.SegmentID(p.FirstSeq, p.LastSeq) }

func partOf(s manifest.Segment) SegmentPart {
	return SegmentPart{FirstSeq: s.FirstSeq, LastSeq: s.LastSeq, Root: s.Root, Bytes: s.Bytes}
}

// A SegmentFile is a segment file opened for transfer to another member. The file is retained until
// Close, even if the segment is replaced.
type SegmentFile struct {
	vfs.File
	Bytes uint64

	once        sync.Once
	release     func()      // allows the file to be removed
	reportError func(error) // receives read errors
}

// ReadAt implements io.ReaderAt. It returns a device error as a *vfs.CorruptError and reports it to
// Options.OnCorruptFile.
func (f *SegmentFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	err = vfs.ClassifyReadError(f.Name(), off+int64(n), err)
	f.reportError(err)
	return n, err
}

// Close allows the file to be removed.
func (f *SegmentFile) Close() error {
	err := f.File.Close()
	f.once.Do(f.release)
	return err
}

// OpenSegment opens the local file that matches part in range, root and size. It returns
// ErrNoSegment if there is none.
func (l *Ledger) OpenSegment(part SegmentPart) (*SegmentFile, error) {
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	s, ok := v.state.Segment(part.FirstSeq)
	if !ok || partOf(s) != part {
		return nil, fmt.Errorf("%w: %s", ErrNoSegment, part.ID())
	}
	return l.openSegmentFile(part)
}

func (l *Ledger) openSegmentFile(part SegmentPart) (*SegmentFile, error) {
	name := l.dir.segmentFile(part.ID())
	l.files.hold(name)
	f, err := l.opts.FS.Open(name)
	if err != nil {
		l.files.release(name)
	}
	if errors.Is(err, fs.ErrNotExist) { // evicted, or replaced by a snapshot
		return nil, fmt.Errorf("%w: %s", ErrNoSegment, part.ID())
	}
	if err != nil {
		err = vfs.ClassifyReadError(name, 0, err)
		l.corruption.report(err)
		return nil, err
	}
	return &SegmentFile{File: f, Bytes: part.Bytes, release: func() { l.files.release(name) }, reportError: l.corruption.report}, nil
}

// ReadEvicted fills p from offset off of an evicted segment, on behalf of a member that cannot
// reach the object store. It returns ErrNoSegment if the segment does not exist or is not evicted,
// and a *ColdError if the store read fails.
func (l *Ledger) ReadEvicted(ctx context.Context, part SegmentPart, off uint64, p []byte) error {
	v, err := l.acquire()
	if err != nil {
		return err
	}
	defer v.release()
	g, ok := v.state.Segment(part.FirstSeq)
	if ok {
		ok = partOf(g) == part && v.tableOf(part.FirstSeq).isCold()
	}
	if n := uint64(len(p)); !ok || off > part.Bytes || n > part.Bytes-off {
		return fmt.Errorf("%w: %s, %d bytes at offset %d", ErrNoSegment, part.ID(), n, off)
	}
	g.Object = v.tableOf(part.FirstSeq).object
	ctx, cancel := l.segments.coldContext(ctx)
	defer cancel()
	r, err := l.opts.Cold.Fetch(ctx, g.Object, off, uint64(len(p)))
	if err != nil {
		return &ColdError{Segment: part.ID(), Object: g.Object.Name, Err: err}
	}
	_, err = io.ReadFull(r, p)
	err = errors.Join(err, r.Close())
	if err != nil {
		return &ColdError{Segment: part.ID(), Object: g.Object.Name, Err: err}
	}
	return nil
}

// OpenOriginal opens the local file of a recorded segment, provided that the file has the same size
// as the segment's object. Such a file may be the one that was uploaded. A caller that repairs the
// object must compare the SHA-256. It returns ErrNoSegment if there is no such file. In that case,
// cold reports whether the segment is evicted.
func (l *Ledger) OpenOriginal(r manifest.Recorded) (f *SegmentFile, g manifest.Segment, cold bool, err error) {
	v, err := l.acquire()
	if err != nil {
		return nil, g, false, err
	}
	defer v.release()
	id := tlog.SegmentID(r.FirstSeq, r.LastSeq)
	g, ok := v.state.Segment(r.FirstSeq)
	if !ok || g.FirstSeq != r.FirstSeq || g.LastSeq != r.LastSeq || g.Root != r.Root {
		return nil, g, false, fmt.Errorf("%w: %s", ErrNoSegment, id)
	}
	t := v.tableOf(r.FirstSeq)
	if t.isCold() {
		return nil, g, true, fmt.Errorf("%w: %s is in the object store only", ErrNoSegment, id)
	}
	if g.Bytes != r.Object.Bytes {
		return nil, g, false, fmt.Errorf("%w: the file of %s has %d bytes, but its object has %d", ErrNoSegment, id,
			g.Bytes, r.Object.Bytes)
	}
	f, err = l.openSegmentFile(partOf(g))
	return f, g, false, err
}

// Extract is like Fetch, for an evicted segment whose object has been deleted. It rebuilds the file from
// the object of from, a segment into which another copy of the ledger has compacted the same entries.
// The result is verified against the segment's own root.
func (l *Ledger) Extract(ctx context.Context, id string, from manifest.Segment) error {
	if err := l.mover.extractSegment(ctx, id, from); err != nil {
		return fmt.Errorf("extract segment %s from %s: %w", id, from.Object.Name, err)
	}
	return nil
}

func (m *mover) extractSegment(ctx context.Context, id string, from manifest.Segment) error {
	defer m.beginMove(id)()
	v, err := m.l.acquire() // keeps the metadata tail open
	if err != nil {
		return err
	}
	defer v.release()
	g, t, err := m.coldSegment(id)
	if t == nil {
		return err
	}
	if v.tableOf(g.FirstSeq) != t || from.FirstSeq > g.FirstSeq || from.LastSeq < g.LastSeq {
		return ErrNoSegment
	}
	name := path.Join(m.l.dir.incomingDir(), fmt.Sprintf("%s-%016x%s", id, 0, objectPart)) // see isFetching
	if err := m.l.opts.FS.MkdirAll(m.l.dir.incomingDir()); err != nil {
		return err
	}
	defer m.l.opts.FS.Remove(name) //nolint:errcheck // it has been renamed, or the next attempt removes it
	if err := m.writeExtract(ctx, name, t, from); err != nil {
		return err
	}
	whole, err := m.l.segments.openVerified(name, g)
	if err != nil {
		return err
	}
	defer whole.release()
	if err := m.switchTable(t, whole, name); err != nil {
		return err
	}
	m.l.opts.Logger.Info("segment rebuilt from a compacted object", "segment", id, "object", from.Object.Name)
	m.l.manifestMu.Lock() // the file's length may differ from the object's
	defer m.l.manifestMu.Unlock()
	return m.l.dir.writeManifest(m.l.peekView().state)
}

// writeExtract writes the entries of t, read from the object of from, to a file and syncs it.
func (m *mover) writeExtract(ctx context.Context, name string, t *table, from manifest.Segment) error {
	opts := &m.l.opts
	src, err := opts.Cold.Open(from.Object, nil)
	if err != nil {
		return err
	}
	// Expect rejects an object that is not the segment which the manifest lists.
	source, err := sstable.Open(src, sstable.Options{Cache: m.l.cache, Expect: new(infoOf(from)), ResidentBytes: -1})
	if err != nil {
		return err
	}

	// An interrupted attempt may have left the file.
	if err := opts.FS.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := opts.FS.Create(name)
	if err != nil {
		return err
	}
	defer f.Close()
	scratch, drop, err := m.l.dir.createScratch(m.l.dir.segmentFile(t.Info().ID)+".extract", func(time.Duration) error { return nil })
	if err != nil {
		return err
	}
	defer drop()
	w, err := sstable.NewWriter(&vfs.Appender{File: f}, t.first, t.last, opts.writerOptions(flushBufferBytes, scratch))
	if err != nil {
		return err
	}

	// The source is in key order, so t's entries are spread over all of it.
	entries := sstable.NewMerger([]*sstable.Table{source}, func(string) string { return src.Name() })
	for n := 0; entries.Next(); n++ {
		if n%checkEvery == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		if e := entries.Source(); e.Entry().Seq >= t.first && e.Entry().Seq <= t.last {
			if err := w.AddFrom(e); err != nil {
				return err
			}
		}
	}
	if err := entries.Err(); err != nil {
		return err
	}

	// The source's retained keys and ledger nodes describe its own, wider range, so these are taken
	// from t and from the ledger's tree instead.
	w.SetRetainedKeys(sstable.MergeRetainedKeys([]*sstable.Table{t.Table}))
	nodes, err := m.l.readLevel8(t.first, t.last+1)
	if err != nil {
		return err
	}
	w.SetLedgerNodes(nodes)

	if _, err := w.Finish(); err != nil {
		return err
	}
	return f.Sync()
}
