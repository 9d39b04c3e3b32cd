package ledger

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// openTable opens a segment file. If it is missing or corrupt, the *vfs.CorruptError identifies the
// lost entries.
func (s *segments) openTable(name string, expect sstable.Info) (*table, error) {
	return s.openAs(name, expect, &expect)
}

// openUnknown opens a segment file when only its seq range is known.
func (s *segments) openUnknown(name string, span manifest.Range) (*table, error) {
	id := tlog.SegmentID(span.FirstSeq, span.LastSeq)
	return s.openAs(name, sstable.Info{ID: id, FirstSeq: span.FirstSeq, LastSeq: span.LastSeq}, nil)
}

// openAs opens the segment file with the ID and seq range in info. If expect is not nil, the file
// must match it.
func (s *segments) openAs(name string, info sstable.Info, expect *sstable.Info) (*table, error) {
	t := &table{first: info.FirstSeq, last: info.LastSeq, owner: s, tableState: new(tableState)}
	f, err := s.openHeld(t, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &vfs.CorruptError{File: name, Reason: fmt.Sprintf(
			"the file is missing, and with it the entries %d to %d; restore it from a peer or a backup",
			info.FirstSeq, info.LastSeq)}
	}
	if err != nil {
		return nil, vfs.ClassifyReadError(name, 0, err)
	}
	t.file = f
	t.refs.Store(1)
	if err := t.open(name, info, expect); err != nil {
		t.release()
		return nil, err
	}
	return t, nil
}

// openHeld opens a table's file and holds it until the table's last reference is released.
func (s *segments) openHeld(t *table, name string) (vfs.File, error) {
	s.files.hold(s.fileOf(t))
	f, err := s.opts.FS.Open(name)
	if err != nil {
		s.files.release(s.fileOf(t))
	}
	return f, err
}

// open loads the table's resident data from its file, whose current path is name.
func (t *table) open(name string, info sstable.Info, expect *sstable.Info) error {
	// The source is given the file's final name, even if it was opened under another. It uses read
	// calls instead of mmap, so that the page cache is not charged to this process.
	src, err := segfile.NewFileSource(t.owner.dir.segmentFile(info.ID), t.file)
	if err != nil {
		return err
	}
	if size := src.Size(); info.Bytes != 0 && uint64(size) != info.Bytes {
		return &vfs.CorruptError{File: name, Offset: size, Reason: fmt.Sprintf(
			"the file has %d bytes, but the manifest lists %d; restore it from a peer or a backup", size, info.Bytes)}
	}
	rebuilding := &rebuildingSource{FileSource: src, owner: t.owner}
	if expect != nil && name == src.Name() { // a corrupt download is rejected instead
		rebuilding.info = info
	}
	t.Table, err = sstable.Open(rebuilding, t.owner.tableOptions(expect))
	if err != nil {
		return err
	}
	if t.Info().ID != info.ID {
		return &vfs.CorruptError{File: name, Reason: fmt.Sprintf("the file contains segment %s, not %s", t.Info().ID, info.ID)}
	}
	rebuilding.info = t.Info()
	return nil
}

// openVerified opens a segment file and verifies all of it. It returns a *vfs.CorruptError if the
// file is corrupt, missing or from a different segment.
func (s *segments) openVerified(name string, want manifest.Segment) (*table, error) {
	expect := infoOf(want)
	expect.Bytes = 0 // the size may differ if another member or configuration wrote the file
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

// sameInfo compares the properties that the root does not cover. Wrong bounds in a snapshot would
// misdirect searches.
func sameInfo(name string, own, want sstable.Info) error {
	own.Bytes, want.Bytes = 0, 0
	if fmt.Sprint(own) != fmt.Sprint(want) {
		return &vfs.CorruptError{File: name, Reason: fmt.Sprintf("the segment is %+v, but the snapshot lists %+v", own, want)}
	}
	return nil
}

// openAvailable opens a segment from its local file. If the file is missing and the segment has an
// object, it opens the segment from the object and its metadata tail. It downloads the tail only if
// the local copy is missing or corrupt, so a ledger with all of its tails opens while the store is
// unavailable. The data that Open reads is verified, including the leaves from the seq given by the
// argument tail.
//
// A corrupt file is quarantined and its object is used instead. If the manifest does not list the
// object yet, the caller supplies the object recorded in the log.
func (s *segments) openAvailable(g manifest.Segment, tail uint64, plan tailPlan) (*table, error) {
	info := infoOf(g)
	name := s.dir.segmentFile(info.ID)
	if !g.Object.Exists() {
		return s.openTable(name, info)
	}
	if _, err := s.opts.FS.Stat(name); errors.Is(err, fs.ErrNotExist) {
		return s.openTail(g, tail, plan)
	} else if err != nil {
		return nil, err
	}
	info.Bytes = 0 // the file may have been built locally or downloaded
	t, fileErr := s.openTable(name, info)
	if fileErr == nil {
		if fileErr = t.readTree(tail); fileErr != nil {
			t.release()
		}
	}
	if !errors.As(fileErr, new(*vfs.CorruptError)) {
		return t, fileErr
	}
	t, err := s.openTail(g, tail, plan)
	if err != nil {
		s.opts.Logger.Warn("cannot replace corrupt segment file with its object", "segment", info.ID, "error", err)
		return nil, fileErr
	}
	if err = s.dir.quarantine(s.dir.segmentDir(), path.Base(name)); err == nil {
		err = s.opts.FS.SyncDir(s.dir.segmentDir())
	}
	if err != nil {
		t.release()
		return nil, err
	}
	s.opts.Logger.Error("segment file is corrupt; reading from its object", "segment", info.ID, "error", fileErr)
	return t, nil
}

// listObjects returns state with the tiers of its open tables. If an object has replaced a file,
// listObjects also rewrites the manifest to list the object.
func (s *segments) listObjects(state *manifest.State, tables []*table) (*manifest.State, error) {
	next := withTiers(state, tables)
	for i, t := range tables {
		if t.isCold() && !state.Segments[i].Object.Exists() {
			return next, s.dir.writeManifest(next)
		}
	}
	return next, nil
}

// openTail opens a segment from its object, using the local metadata tail or downloading it.
func (s *segments) openTail(g manifest.Segment, tail uint64, plan tailPlan) (*table, error) {
	info := infoOf(g)
	t, err := s.openCold(s.dir.metaFile(info.ID), g)
	if err == nil {
		if _, err = t.LedgerNodes(); err == nil && g.LastSeq >= tail {
			err = t.verifyTail(s.closing)
		}
		if err != nil {
			t.release()
		}
	}
	var corrupt *vfs.CorruptError
	if !errors.Is(err, fs.ErrNotExist) && !errors.As(err, &corrupt) {
		return t, err
	}
	if corrupt == nil {
		s.opts.Logger.Info("fetching metadata tail of cold segment", "segment", info.ID, "object", g.Object.Name)
	} else {
		s.opts.Logger.Warn("metadata tail of cold segment is corrupt; fetching it again", "segment", info.ID, "object",
			g.Object.Name, "error", err)
	}
	return s.fetchPlanned(context.Background(), s.dir.metaFile(info.ID), g, plan)
}
