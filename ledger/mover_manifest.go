package ledger

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
)

// coldSegment returns an evicted segment, with its object, and its table. The table is nil if the
// segment has a local file.
func (m *mover) coldSegment(id string) (manifest.Segment, *table, error) {
	g, t, err := m.tableOf(id)
	if err != nil || !t.isCold() {
		return g, nil, err
	}
	g.Object = t.object
	return g, t, nil
}

// tableOf returns a segment of the manifest and its table, without acquiring a reference. It
// returns ErrNoSegment if the manifest does not list the segment.
func (m *mover) tableOf(id string) (manifest.Segment, *table, error) {
	if m.l.opts.Cold == nil {
		return manifest.Segment{}, nil, ErrNoCold
	}
	first, last, err := tlog.ParseSegmentID(id)
	if err != nil {
		return manifest.Segment{}, nil, fmt.Errorf("%w: %.80q", ErrNoSegment, id)
	}
	v, err := m.l.acquire()
	if err != nil {
		return manifest.Segment{}, nil, err
	}
	defer v.release()
	g, ok := v.state.Segment(first)
	if !ok || g.FirstSeq != first || g.LastSeq != last {
		return g, nil, fmt.Errorf("%w: %s", ErrNoSegment, id)
	}
	return g, v.tableOf(first), nil
}

// listObject adds a segment's object to the manifest on disk. It adds all other recorded objects
// too, so that a series of evictions writes the manifest once. verified is an optional object that
// the caller has read completely. listObject uses verified if the segment has since been compacted
// and the log no longer records the segment's object.
func (m *mover) listObject(id string, verified manifest.Object) (manifest.Segment, *table, error) {
	m.l.manifestMu.Lock()
	defer m.l.manifestMu.Unlock()
	g, t, err := m.tableOf(id)
	if err != nil || g.Object.Exists() {
		return g, t, err
	}
	state := m.l.peekView().state
	for _, r := range m.l.Objects() {
		if s, ok := state.Segment(r.FirstSeq); !ok || s.FirstSeq != r.FirstSeq || s.LastSeq != r.LastSeq ||
			s.Root != r.Root || s.Object.Exists() {
			continue
		} else if state, err = state.WithObject(s.FirstSeq, s.LastSeq, r.Root, r.Object, manifest.Both, s.Bytes); err != nil {
			return g, nil, err
		}
	}
	if g, _ = state.Segment(g.FirstSeq); !g.Object.Exists() && verified.Exists() {
		if state, err = state.WithObject(g.FirstSeq, g.LastSeq, g.Root, verified, manifest.Both, g.Bytes); err != nil {
			return g, nil, err
		}
		g, _ = state.Segment(g.FirstSeq)
	}
	if !g.Object.Exists() {
		return g, nil, fmt.Errorf("%w: %s", ErrNoObject, id)
	}
	if err := m.l.dir.writeManifest(state); err != nil {
		return g, nil, fmt.Errorf("list the object of segment %s: write the manifest: %w", id, err)
	}
	m.l.updateView(func(v *view) { v.state = state })
	return g, t, nil
}

// switchTable redirects reads to another table for the same segment. The old table's file is
// removed after its last reader finishes. The argument from names the fetched file, if the new
// table reads one. That file is moved to the segments directory. The manifest on disk is not
// rewritten, because the manifest lists the object and is valid for both tables.
func (m *mover) switchTable(old, replacement *table, from string) error {
	m.l.manifestMu.Lock()
	defer m.l.manifestMu.Unlock()
	v, err := m.l.acquire()
	if err != nil {
		return err
	}
	defer v.release()
	id := tlog.SegmentID(old.first, old.last)
	i := slices.Index(v.tables, old)
	if i < 0 { // compacted meanwhile, or replaced by a snapshot
		m.l.files.markObsolete(id)
		return fmt.Errorf("%w: %s is no longer in use", ErrNoSegment, id)
	}
	tier, g := manifest.Cold, v.state.Segments[i]
	object := replacement.object
	if !replacement.isCold() {
		tier, object = manifest.Both, g.Object
		err := m.l.opts.FS.Rename(from, m.l.dir.segmentFile(id))
		if err == nil {
			err = m.l.opts.FS.SyncDir(m.l.dir.segmentDir())
		}
		if err == nil { // otherwise a later Fetch could overwrite the live file through its old name
			err = m.l.opts.FS.SyncDir(m.l.dir.incomingDir())
		}
		if err != nil {
			return err
		}
	}
	state, err := v.state.WithObject(g.FirstSeq, g.LastSeq, g.Root, object, tier, replacement.Info().Bytes)
	if err != nil {
		return err
	}
	old.markObsolete()
	m.l.updateView(func(v *view) {
		v.state = state
		v.tables = slices.Clone(v.tables)
		v.tables[i] = replacement
	})
	m.l.notify()
	return nil
}
