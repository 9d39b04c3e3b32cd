package ledger

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/internal/storage/thintail"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// Cold is the ledger's read interface to the object store. Its methods must be safe for concurrent
// use.
type Cold interface {
	// Open returns a source for an object without sending a request. meta supplies the object's
	// bytes [MetaOffset, Bytes), starting at its own offset 0, and stays open while the source is
	// in use. meta is nil with Options.RemoteMeta or a thin tail, and those bytes then come from
	// the store too.
	// The source's Name identifies the store and the object, and is not a path in Options.Dir. An
	// error from ReadAt means that the store is currently unreadable, and does not wrap io.EOF. A
	// corrupt object results in a *vfs.CorruptError. If the store denies this member access, the
	// error has a method Refused() bool that returns true.
	Open(o manifest.Object, meta io.ReaderAt) (segfile.Source, error)
	// Fetch returns exactly the bytes [off, off+n) of an object. A read error means that the
	// download was interrupted. The caller must close the reader.
	Fetch(ctx context.Context, o manifest.Object, off, n uint64) (io.ReadCloser, error)
}

var (
	// ErrNoCold means that the operation needs an object store and Options.Cold is nil.
	ErrNoCold = errors.New("ledger: no object store is configured")
	// ErrNoObject means that the segment has no verified object.
	ErrNoObject = errors.New("ledger: the segment has no object")
)

// A ColdError wraps the reason that an evicted segment could not be read from the object store. A
// wrapped *vfs.CorruptError refers to the object or its local metadata tail, not to the ledger's
// state.
type ColdError struct {
	Segment string // segment ID
	Object  string
	Err     error
}

func (e *ColdError) Error() string {
	return fmt.Sprintf("cannot read segment %s from %s in the object store: %v", e.Segment, e.Object, e.Err)
}

// Unwrap returns the cause.
func (e *ColdError) Unwrap() error { return e.Err }

// isCold reports whether the table reads its entries from the object store.
func (t *table) isCold() bool { return t.object.Exists() }

// wrapError wraps an error from reading t in a *ColdError if t is cold.
func (t *table) wrapError(err error) error {
	if err == nil || !t.isCold() {
		return err
	}
	return &ColdError{Segment: tlog.SegmentID(t.first, t.last), Object: t.object.Name, Err: err}
}

// openCold opens a segment from its object, reading only the metadata tail in the file name. It
// returns a *vfs.CorruptError if the tail is corrupt or belongs to another object, and
// fs.ErrNotExist if the file is missing.
func (s *segments) openCold(name string, g manifest.Segment) (*table, error) {
	if s.opts.Cold == nil {
		return nil, fmt.Errorf("cannot read segment %s from %s in the object store: %w", infoOf(g).ID, g.Object.Name, ErrNoCold)
	}
	t := &table{first: g.FirstSeq, last: g.LastSeq, owner: s, object: g.Object, tableState: new(tableState)}
	f, err := s.openHeld(t, name)
	if err != nil {
		return nil, err
	}
	t.file = f
	t.refs.Store(1)
	if err := t.openCold(name, g); err != nil {
		t.release()
		return nil, err
	}
	return t, nil
}

func (t *table) openCold(name string, g manifest.Segment) error {
	src, err := t.openTailSource(name)
	if err != nil {
		return err
	}
	expect := infoOf(g)
	expect.Bytes = g.Object.Bytes
	t.Table, err = sstable.Open(coldSource{forwardingSource{src}, t}, t.owner.tableOptions(&expect))
	if corrupt := (*vfs.CorruptError)(nil); errors.As(err, &corrupt) { // only the metadata tail was read
		return &vfs.CorruptError{File: name, Offset: t.offsetInTail(corrupt.Offset),
			Reason: "metadata tail: " + corrupt.Reason}
	}
	if err != nil {
		return err
	}
	if t.MetaOffset() != g.Object.MetaOffset {
		return &vfs.CorruptError{File: name, Reason: fmt.Sprintf("metadata tail is from a file with metadata offset %d, but %s has metadata offset %d", t.MetaOffset(), g.Object.Name, g.Object.MetaOffset)}
	}
	return nil
}

// openTailSource returns the source that reads t's object and its whole or thin metadata tail.
func (t *table) openTailSource(name string) (_ segfile.Source, err error) {
	o, store := t.object, t.owner.opts.Cold
	if t.thin, err = thintail.Open(t.file); err != nil {
		return nil, err
	}
	if t.thin != nil {
		if !t.thin.IsOf(o.Bytes, o.SHA256) {
			return nil, &vfs.CorruptError{File: name, Reason: "the thin metadata tail does not belong to " + o.Name}
		}
		object, err := store.Open(o, nil)
		return newThinSource(t.thin, object, o), err
	}
	size, err := t.file.Size()
	if err != nil {
		return nil, err
	}
	if err := t.checkTailSize(name, size); err != nil {
		return nil, err
	}
	return store.Open(o, tailReader{t.file, int64(o.MetaOffset)})
}

// tailBytes returns the size of a cold table's metadata tail.
func (t *table) tailBytes() uint64 {
	if t.thin != nil {
		return t.thin.FileBytes()
	}
	return t.object.Bytes - t.object.MetaOffset
}

func (t *table) checkTailSize(name string, size int64) error {
	if want := int64(t.tailBytes()); size != want {
		return &vfs.CorruptError{File: name, Offset: min(size, want),
			Reason: fmt.Sprintf("metadata tail has %d bytes, but that of %s should have %d", size, t.object.Name, want)}
	}
	return nil
}

// offsetInTail converts an offset in a cold table's object to one in its metadata tail, or to 0.
func (t *table) offsetInTail(off int64) int64 {
	if t.thin != nil {
		at, _ := t.thin.Locate(segfile.Handle{Offset: uint64(off)})
		return int64(at)
	}
	return max(0, off-int64(t.object.MetaOffset))
}

// wholeTail returns the file of a cold table's metadata tail, or nil if that is thin or remote.
func (t *table) wholeTail() vfs.File {
	if t.thin != nil {
		return nil
	}
	return t.file
}

// verifyTail verifies a cold table's metadata tail, without reading the object.
func (t *table) verifyTail(ctx context.Context) error {
	if t.thin != nil {
		return t.thin.Verify(ctx, t.Table)
	}
	return t.VerifyMeta(ctx)
}

// A tailReader reads an object's metadata tail from a local file. It reports corruption at the
// offset within the object.
type tailReader struct {
	file vfs.File
	base int64
}

func (t tailReader) ReadAt(p []byte, off int64) (int, error) {
	n, err := t.file.ReadAt(p, off)
	return n, vfs.ClassifyReadError(t.file.Name(), t.base+off+int64(n), err)
}
