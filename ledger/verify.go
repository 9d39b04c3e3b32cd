package ledger

import (
	"context"
	"fmt"

	"github.com/scribe-ledger/scribe/tlog"
)

// A Copy is a segment's local file: either the whole segment or its object's metadata tail.
type Copy struct {
	ID       string
	FirstSeq uint64
	File     string
	Bytes    uint64 // file size
	Meta     bool   // the file is a metadata tail
}

// Copies returns the local files of the manifest's segments in seq order, or nil if there is no
// state.
func (l *Ledger) Copies() []Copy {
	v, err := l.acquire()
	if err != nil {
		return nil
	}
	defer v.release()
	out := make([]Copy, 0, len(v.tables))
	for _, t := range v.tables {
		if t.file != nil { // otherwise the metadata tail is remote too
			out = append(out, l.segments.copyOfTable(t))
		}
	}
	return out
}

func (s *segments) copyOfTable(t *table) Copy {
	c := Copy{ID: tlog.SegmentID(t.first, t.last), FirstSeq: t.first, File: s.fileOf(t),
		Bytes: t.Info().Bytes, Meta: t.isCold()}
	if c.Meta {
		c.Bytes = t.object.Bytes - t.object.MetaOffset
	}
	return c
}

// VerifyCopy reads a copy from its file, bypassing the block cache, and verifies all checksums and
// the segment's root. For a metadata tail only the root can be compared (see
// sstable.Table.VerifyMeta). If pace is not nil, it is called between chunks with the number of
// bytes read, and may block. An error from pace or the context stops verification and is returned.
//
// ErrNoSegment means that the copy is no longer in use, because its segment was compacted, evicted,
// fetched or replaced. Corruption results in a *vfs.CorruptError that names the file. If the
// error also matches ErrRebuilt, the file is now intact. Otherwise a corrupt segment is reported to
// Options.OnCorruptFile, and a corrupt metadata tail can be repaired with RenewMeta. VerifyCopy is
// safe for concurrent use and blocks no other operation.
func (l *Ledger) VerifyCopy(ctx context.Context, c Copy, pace func(context.Context, int) error) error {
	t, err := l.acquireCopy(c)
	if err != nil {
		return err
	}
	defer t.release()
	return l.verifyTable(c, t, &verifySource{ctx: ctx, table: t, file: t.file, name: c.File, pace: pace})
}

func (l *Ledger) verifyTable(c Copy, t *table, src *verifySource) error {
	err := src.open(l)
	if err == nil {
		err = src.verify()
		if found := err; !c.Meta && src.stopped == nil && l.segments.rebuildAfter(found, c.File, t.Info()) {
			if err = src.verify(); err == nil {
				return fmt.Errorf("%w (%w)", found, ErrRebuilt)
			}
		}
	}
	if src.stopped != nil {
		return src.stopped
	}
	if err == nil {
		err = src.reportRead()
	}
	if err != nil && !l.isCurrent(t) {
		return errCopyGone(c)
	}
	if !c.Meta {
		l.corruption.report(err)
	}
	return err
}

func errCopyGone(c Copy) error { return fmt.Errorf("%w: %s is no longer in use", ErrNoSegment, c.File) }

// acquireCopy returns a new reference to the table for c.
func (l *Ledger) acquireCopy(c Copy) (*table, error) {
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	t := v.tableOf(c.FirstSeq)
	if t == nil || l.segments.copyOfTable(t) != c {
		return nil, errCopyGone(c)
	}
	t.refs.Add(1)
	return t, nil
}

// isCurrent reports whether t is in the current view.
func (s *views) isCurrent(t *table) bool {
	if s.peekView() == nil {
		return false // the ledger is being opened
	}
	v, err := s.acquire()
	if err != nil {
		return false
	}
	defer v.release()
	return v.tableOf(t.first) == t
}
