package ledger

import (
	"context"
	"errors"
	"io/fs"
	"path"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/vfs"
)

// openPresent opens a listed segment: from its file, or, where the file is gone and the segment has an object, from its meta
// tail and the object. It fetches a tail that is missing or damaged. So a ledger whose meta tails are all here opens while
// the object store is away. What Open reads is verified, the leaves from seq tail on among it.
//
// A file that turns out damaged is quarantined, and its object is read instead. Where the manifest lists no object yet, the
// caller has put in the one that the log has recorded.
func (s *segments) openPresent(g manifest.Segment, tail uint64) (*table, error) {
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
	info.Bytes = 0 // it may be as it was built here, or as it came back from the store
	t, damage := s.openTable(name, info)
	if damage == nil {
		if damage = t.readTree(tail); damage != nil {
			t.release()
		}
	}
	if !errors.As(damage, new(*vfs.CorruptError)) {
		return t, damage
	}
	t, err := s.openTail(g, tail)
	if err != nil {
		s.opts.Logger.Warn("the object of a segment cannot take the place of its damaged file", "segment", info.ID, "error", err)
		return nil, damage
	}
	if err = s.dir.quarantine(s.dir.segmentDir(), path.Base(name)); err == nil {
		err = s.opts.FS.SyncDir(s.dir.segmentDir())
	}
	if err != nil {
		t.release()
		return nil, err
	}
	s.opts.Logger.Error("a segment's file is damaged; its object is read from now on", "segment", info.ID, "error", damage)
	return t, nil
}

// listObjects returns a state with the tiers of its open tables. Where an object has taken the place of a file, it has the
// manifest on disk list it.
func (s *segments) listObjects(state *manifest.State, tables []*table) (*manifest.State, error) {
	next := withTiers(state, tables)
	for i, t := range tables {
		if t.cold() && !state.Segments[i].Object.Exists() {
			return next, s.dir.writeManifest(next)
		}
	}
	return next, nil
}

// openTail opens a segment over its object, with the meta tail that is here, or else with a new one.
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
		s.opts.Logger.Info("the meta tail of a cold segment is fetched", "segment", info.ID, "object", g.Object.Name)
	} else {
		s.opts.Logger.Warn("the meta tail of a cold segment is damaged, and is fetched anew", "segment", info.ID, "object",
			g.Object.Name, "error", err)
	}
	return s.fetchMeta(context.Background(), s.dir.metaFile(info.ID), g)
}
