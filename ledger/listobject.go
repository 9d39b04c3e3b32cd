package ledger

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
)

// coldOf returns an evicted segment, with the object that it is read from, and its table; a nil table when its file is here.
func (m *mover) coldOf(id string) (manifest.Segment, *table, error) {
	g, t, err := m.tableOf(id)
	if err != nil || !t.cold() {
		return g, nil, err
	}
	g.Object = t.object
	return g, t, nil
}

// tableOf returns a listed segment and its table, without a reference; ErrNoSegment when it is not listed.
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

// listObject has the manifest on disk list the object of a segment, and all other objects that the log has recorded, so that
// many evictions write it once. verified is an object that the caller has read whole, or none. It is listed when the log has
// recorded a merge of the segment meanwhile, and so does not have the object any more.
func (m *mover) listObject(id string, verified manifest.Object) (manifest.Segment, *table, error) {
	m.l.manifestMu.Lock()
	defer m.l.manifestMu.Unlock()
	g, t, err := m.tableOf(id)
	if err != nil || g.Object.Exists() {
		return g, t, err
	}
	state := m.l.peek().state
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
	m.l.swap(func(v *view) { v.state = state })
	return g, t, nil
}

// switchTable has reads go to another table of the same segment. The file of the old table is removed after its last reader.
// When the new table reads a fetched file, called from, this file is moved among the segments. The manifest on disk lists the
// object, which is right for both tables, so it is not written.
func (m *mover) switchTable(old, now *table, from string) error {
	m.l.manifestMu.Lock()
	defer m.l.manifestMu.Unlock()
	v, err := m.l.acquire()
	if err != nil {
		return err
	}
	defer v.release()
	id := tlog.SegmentID(old.first, old.last)
	i := slices.Index(v.tables, old)
	if i < 0 { // merged meanwhile, or another state was installed
		m.l.files.MarkObsolete(id)
		return fmt.Errorf("%w any more: %s", ErrNoSegment, id)
	}
	tier, g := manifest.Cold, v.state.Segments[i]
	object := now.object
	if !now.cold() {
		tier, object = manifest.Both, g.Object
		err := m.l.opts.FS.Rename(from, m.l.dir.segmentFile(id))
		if err == nil {
			err = m.l.opts.FS.SyncDir(m.l.dir.segmentDir())
		}
		if err == nil { // else a later Fetch could write to it under its old name, while it is read
			err = m.l.opts.FS.SyncDir(m.l.dir.incomingDir())
		}
		if err != nil {
			return err
		}
	}
	state, err := v.state.WithObject(g.FirstSeq, g.LastSeq, g.Root, object, tier, now.Info().Bytes)
	if err != nil {
		return err
	}
	old.markObsolete()
	m.l.swap(func(v *view) {
		v.state = state
		v.tables = slices.Clone(v.tables)
		v.tables[i] = now
	})
	m.l.notify()
	return nil
}
