package ledger

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// openTable opens the file of a segment. When it is missing or damaged, the *vfs.CorruptError says which entries are lost.
func (s *segments) openTable(name string, expect sstable.Info) (*table, error) {
	return s.openAs(name, expect, &expect)
}

// openUnknown opens the file of a segment of which only the seqs are known.
func (s *segments) openUnknown(name string, span manifest.Range) (*table, error) {
	id := tlog.SegmentID(span.FirstSeq, span.LastSeq)
	return s.openAs(name, sstable.Info{ID: id, FirstSeq: span.FirstSeq, LastSeq: span.LastSeq}, nil)
}

// openAs is openTable of a segment of which info has the id and the seqs. expect has everything the file must agree with, or
// is nil.
func (s *segments) openAs(name string, info sstable.Info, expect *sstable.Info) (*table, error) {
	t := &table{first: info.FirstSeq, last: info.LastSeq, owner: s}
	f, err := s.openHeld(t, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &vfs.CorruptError{File: name, Reason: fmt.Sprintf(
			"the file is missing, and with it the entries %d to %d; restore it from a peer or a backup",
			info.FirstSeq, info.LastSeq)}
	}
	if err != nil {
		return nil, vfs.Damage(name, 0, err)
	}
	t.file = f
	t.refs.Store(1)
	if err := t.open(name, info, expect); err != nil {
		t.release()
		return nil, err
	}
	return t, nil
}

// openHeld opens the file that a table will read. The file is held until the table's last reference is released.
func (s *segments) openHeld(t *table, name string) (vfs.File, error) {
	s.files.Hold(s.fileOf(t))
	f, err := s.opts.FS.Open(name)
	if err != nil {
		s.files.Release(s.fileOf(t))
	}
	return f, err
}

// open reads what a table keeps in memory from its file, which is called name at present.
func (t *table) open(name string, info sstable.Info, expect *sstable.Info) error {
	// The source has the name that the file will have among the segments, whatever it was opened as. It is read by calls, not
	// through a mapping, so that the page cache does not count as this process's memory.
	src, err := segfile.NewFileSource(t.owner.dir.segmentFile(info.ID), t.file)
	if err != nil {
		return err
	}
	if size := src.Size(); info.Bytes != 0 && uint64(size) != info.Bytes {
		return &vfs.CorruptError{File: name, Offset: size, Reason: fmt.Sprintf(
			"the file has %d bytes, the manifest says %d; restore it from a peer or a backup", size, info.Bytes)}
	}
	t.Table, err = sstable.Open(src, sstable.Options{Cache: t.owner.cache,
		ResidentBytes: t.owner.opts.ResidentBytes, Expect: expect})
	if err == nil && t.Info().ID != info.ID {
		err = &vfs.CorruptError{File: name, Reason: fmt.Sprintf("this is segment %s, not %s", t.Info().ID, info.ID)}
	}
	return err
}

// openVerified opens a segment's file and reads all of it. A file that is damaged, missing, or of another segment is a
// *vfs.CorruptError.
func (s *segments) openVerified(name string, want manifest.Segment) (*table, error) {
	expect := infoOf(want)
	expect.Bytes = 0 // this file may be another member's, or this one's of another configuration
	t, err := s.openTable(name, expect)
	if err != nil {
		return nil, err
	}
	err = t.Verify(context.Background(), nil)
	if err == nil {
		err = sameInfo(name, t.Info(), infoOf(want))
	}
	if err != nil {
		t.release()
		return nil, err
	}
	return t, nil
}

// sameInfo compares what the root does not cover. A snapshot with wrong bounds would mislead searches.
func sameInfo(name string, own, want sstable.Info) error {
	own.Bytes, want.Bytes = 0, 0
	if fmt.Sprint(own) != fmt.Sprint(want) {
		return &vfs.CorruptError{File: name, Reason: fmt.Sprintf("the segment is %+v, the snapshot says %+v", own, want)}
	}
	return nil
}
