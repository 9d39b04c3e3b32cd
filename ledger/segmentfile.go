package ledger

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// SegmentPart names a member's file of a segment: what it holds, and how many bytes it has. Members may write the same
// segment into different files, with other block sizes and compression.
type SegmentPart struct {
	FirstSeq, LastSeq uint64
	Root              merkle.Hash
	Bytes             uint64
}

// ID is the id of the segment.
func (p SegmentPart) ID() string { return tlog.SegmentID(p.FirstSeq, p.LastSeq) }

func partOf(s manifest.Segment) SegmentPart {
	return SegmentPart{FirstSeq: s.FirstSeq, LastSeq: s.LastSeq, Root: s.Root, Bytes: s.Bytes}
}

// SegmentFile is the open file of a segment, for another member that copies it. The file is kept until Close, even when the
// segment is replaced.
type SegmentFile struct {
	vfs.File
	Bytes uint64

	once    sync.Once
	release func()      // allows the file to be removed
	damaged func(error) // is told of errors
}

// ReadAt follows io.ReaderAt. An error of the device is a *vfs.CorruptError, and is reported to Options.Damaged.
func (f *SegmentFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	err = vfs.Damage(f.Name(), off+int64(n), err)
	f.damaged(err)
	return n, err
}

// Close allows the file to be removed.
func (f *SegmentFile) Close() error {
	err := f.File.Close()
	f.once.Do(f.release)
	return err
}

// OpenSegment opens the segment file that part names, if this ledger has it: the same entries with the same root in as many
// bytes. Otherwise ErrNoSegment.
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
	l.files.Hold(name)
	f, err := l.opts.FS.Open(name)
	if err != nil {
		l.files.Release(name)
	}
	if errors.Is(err, fs.ErrNotExist) { // evicted, or another state was installed since
		return nil, fmt.Errorf("%w: %s", ErrNoSegment, part.ID())
	}
	if err != nil {
		err = vfs.Damage(name, 0, err)
		l.damage.report(err)
		return nil, err
	}
	return &SegmentFile{File: f, Bytes: part.Bytes, release: func() { l.files.Release(name) }, damaged: l.damage.report}, nil
}

// ReadEvicted fills p with the bytes from off on of a segment that this ledger has evicted, for a member that copies it and
// cannot reach the object store itself. ErrNoSegment when there is no such segment, or its file is here; a *ColdError when
// the store did not give the bytes.
func (l *Ledger) ReadEvicted(ctx context.Context, part SegmentPart, off uint64, p []byte) error {
	v, err := l.acquire()
	if err != nil {
		return err
	}
	defer v.release()
	g, ok := v.state.Segment(part.FirstSeq)
	if ok {
		ok = partOf(g) == part && v.tableOf(part.FirstSeq).cold()
	}
	if n := uint64(len(p)); !ok || off > part.Bytes || n > part.Bytes-off {
		return fmt.Errorf("%w: %s, %d bytes from %d on", ErrNoSegment, part.ID(), n, off)
	}
	g.Object = v.tableOf(part.FirstSeq).object
	ctx, cancel := l.segments.whileOpen(ctx)
	defer cancel()
	r, err := l.opts.Cold.Fetch(ctx, g.Object, off, uint64(len(p)))
	if err == nil {
		_, err = io.ReadFull(r, p)
		err = errors.Join(err, r.Close())
	}
	if err != nil {
		return &ColdError{Segment: part.ID(), Object: g.Object.Name, Err: err}
	}
	return nil
}

// OpenOriginal opens this member's file of a recorded segment, if the segment's object may have been made from it: it has as
// many bytes. Whoever repairs the object compares its SHA-256. ErrNoSegment when there is no such file; cold says that the
// segment is evicted.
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
	if t.cold() {
		return nil, g, true, fmt.Errorf("%w: %s is in the object store only", ErrNoSegment, id)
	}
	if g.Bytes != r.Object.Bytes {
		return nil, g, false, fmt.Errorf("%w: the file of %s has %d bytes, its object was made of one of %d", ErrNoSegment, id,
			g.Bytes, r.Object.Bytes)
	}
	f, err = l.openSegmentFile(partOf(g))
	return f, g, false, err
}
