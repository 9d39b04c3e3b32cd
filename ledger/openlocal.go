package ledger

import (
	"context"
	"errors"
	"io/fs"
	"path"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/vfs"
)

// openAvailable opens a segment from its local file. If the file is missing and the segment has an
// object, it opens the segment from the object and its metadata tail. It downloads the tail only if
// the local copy is missing or corrupt, so a ledger with all of its tails opens while the store is
// unavailable. The data that Open reads is verified, including the leaves from the seq given by the
// argument tail.
//
// A corrupt file is quarantined and its object is used instead. If the manifest does not list the
// object yet, the caller supplies the object recorded in the log.
func (s *segments) openAvailable(g manifest.Segment, tail uint64) (*table, error) {
	info := infoOf(g)
	name := s.dir.segmentFile(info.ID)
	if !g.Object.Exists() {
		return s.openTable(name, info)
	}
	if _, err := s.opts.FS.Stat(name); errors.Is(err, fs.ErrNotExist) {
		return s.openTail(g, tail)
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
	t, err := s.openTail(g, tail)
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
func (s *segments) openTail(g manifest.Segment, tail uint64) (*table, error) {
	info := infoOf(g)
	t, err := s.openCold(s.dir.metaFile(info.ID), g)
	if err == nil {
		if _, err = t.LedgerNodes(); err == nil && g.LastSeq >= tail {
			err = t.VerifyMeta(s.closing)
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
	return s.fetchMeta(context.Background(), s.dir.metaFile(info.ID), g)
}
