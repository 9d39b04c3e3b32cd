package ledger

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// Cold is the object store, as the ledger reads it. All methods are safe for concurrent use.
type Cold interface {
	// Open returns a source over an object, without a request to the store. meta gives the bytes [MetaOffset, Bytes) of the
	// object, from its own offset 0 on, and stays open as long as the source is in use. The source's Name is the object's with
	// that of its store, and not a path of a file in Options.Dir. An error of its ReadAt says that the store cannot be read at
	// present, and does not wrap io.EOF. Damage of the object is a *vfs.CorruptError. When the store refuses the object to
	// this member, the error has a method Refused() bool that returns true.
	Open(o manifest.Object, meta io.ReaderAt) (segfile.Source, error)
	// Fetch returns the bytes [off, off+n) of an object, exactly these. The reader's error says that the download broke off.
	// The caller closes it.
	Fetch(ctx context.Context, o manifest.Object, off, n uint64) (io.ReadCloser, error)
}

var (
	// ErrNoCold: what was asked for needs an object store, and Options.Cold is nil.
	ErrNoCold = errors.New("ledger: no object store is configured")
	// ErrNoObject: the segment has no verified object.
	ErrNoObject = errors.New("ledger: the segment has no object")
)

// ColdError says that an evicted segment could not be read from the object store, and wraps the reason. A *vfs.CorruptError in
// it is damage of the object, or of its meta tail here, and not of this ledger's state.
type ColdError struct {
	Segment string // id
	Object  string
	Err     error
}

func (e *ColdError) Error() string {
	return fmt.Sprintf("segment %s is in the object store, as %s: %v", e.Segment, e.Object, e.Err)
}

// Unwrap is the cause.
func (e *ColdError) Unwrap() error { return e.Err }

// cold says whether the table reads its entries from the object store.
func (t *table) cold() bool { return t.object.Exists() }

// failed turns an error of reading t into the one that readers get.
func (t *table) failed(err error) error {
	if err == nil || !t.cold() {
		return err
	}
	return &ColdError{Segment: tlog.SegmentID(t.first, t.last), Object: t.object.Name, Err: err}
}

// openCold opens a segment over its object, with the meta tail in the file called name, and reads only that file. Damage, and
// a tail of something else, is a *vfs.CorruptError; fs.ErrNotExist when there is no such file.
func (s *segments) openCold(name string, g manifest.Segment) (*table, error) {
	if s.opts.Cold == nil {
		return nil, fmt.Errorf("segment %s is in the object store, as %s: %w", infoOf(g).ID, g.Object.Name, ErrNoCold)
	}
	t := &table{first: g.FirstSeq, last: g.LastSeq, owner: s, object: g.Object}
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
	size, err := t.file.Size()
	if err != nil {
		return err
	}
	if want := g.Object.Bytes - g.Object.MetaOffset; uint64(size) != want {
		return &vfs.CorruptError{File: name, Offset: size,
			Reason: fmt.Sprintf("the meta tail has %d bytes, %s has one of %d", size, g.Object.Name, want)}
	}
	src, err := t.owner.opts.Cold.Open(g.Object, tailReader{t.file, int64(g.Object.MetaOffset)})
	if err != nil {
		return err
	}
	expect := infoOf(g)
	expect.Bytes = g.Object.Bytes
	t.Table, err = sstable.Open(coldSource{forwardingSource{src}, t}, sstable.Options{Cache: t.owner.cache,
		ResidentBytes: t.owner.opts.ResidentBytes, Expect: &expect})
	if corrupt := (*vfs.CorruptError)(nil); errors.As(err, &corrupt) { // only the meta tail was read
		return &vfs.CorruptError{File: name, Offset: max(0, corrupt.Offset-int64(g.Object.MetaOffset)),
			Reason: "in the meta tail: " + corrupt.Reason}
	}
	if err == nil && t.MetaOffset() != g.Object.MetaOffset {
		err = &vfs.CorruptError{File: name, Reason: fmt.Sprintf("the meta tail is of a file whose own begins at %d, that of %s "+
			"is said to begin at %d", t.MetaOffset(), g.Object.Name, g.Object.MetaOffset)}
	}
	return err
}

// tailReader reads the meta tail of an object from this member's file. Damage is given the offset that it has in the object.
type tailReader struct {
	file vfs.File
	base int64
}

func (t tailReader) ReadAt(p []byte, off int64) (int, error) {
	n, err := t.file.ReadAt(p, off)
	return n, vfs.Damage(t.file.Name(), t.base+off+int64(n), err)
}
