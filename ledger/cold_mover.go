package ledger

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
)

// A mover moves segments between local files and the object store. Eviction takes these steps, each
// of which is durable before the next starts:
//
//  1. The object is uploaded and read back, and normally recorded in the log (see ListVerifiedObject).
//  2. The lookups that a replay would make in the segment are saved (see replayLookups), and then
//     the local manifest lists the object.
//  3. The metadata tail is stored locally and verified against the root.
//  4. Reads switch to the object.
//  5. The file is removed after its last reader finishes.
//
// After a crash at any point, Open finds either the file, or the object in the manifest and its
// metadata tail. Open cleans up a partial eviction, and Evict starts again. Fetching is the
// reverse: the object is downloaded and verified, reads switch to the file, and the metadata tail
// is removed.
type mover struct {
	l  *Ledger
	mu sync.Mutex // serializes moves; FetchAll runs several under one acquisition
}

// Evict removes the local file of a segment that has an object. It returns nil if the segment is
// already evicted, and ErrNoSegment, ErrNoObject or ErrNoCold if it cannot be evicted. If the store
// does not return a valid metadata tail, Evict keeps the file and returns a *ColdError. It is safe
// for concurrent use.
func (l *Ledger) Evict(ctx context.Context, id string) error {
	if err := l.mover.evictSegment(ctx, id); err != nil {
		return err
	}
	if !l.opts.Manual {
		// A caller that measures the disk next must see the freed space, or it would evict too much.
		l.compactor.removeAllObsolete()
	}
	return nil
}

// Fetch downloads the file of an evicted segment. It returns nil if the file is already local.
// After an error or a restart, the next call resumes the download. It is safe for concurrent use.
func (l *Ledger) Fetch(ctx context.Context, id string) error { return l.mover.fetchSegment(ctx, id) }

// RenewMeta downloads an evicted segment's metadata tail again. Call it after a *ColdError that
// wraps a *vfs.CorruptError at or after the object's metadata offset.
func (l *Ledger) RenewMeta(ctx context.Context, id string) error { return l.mover.renewMeta(ctx, id) }

// FetchAll downloads the files of all evicted segments, with up to parallel concurrent downloads
// (default 4, at most 16). Calls to progress are serialized. After an error or a restart, the next
// call resumes the downloads. Evict and Fetch block until it returns, and segments evicted later
// are not fetched.
func (l *Ledger) FetchAll(ctx context.Context, parallel int, progress func(FetchProgress)) error {
	return l.mover.fetchAll(ctx, parallel, progress)
}

// ListObject adds a segment's recorded object to the manifest on disk. After that, the segment's
// file may be replaced by one of a different length. It returns ErrNoSegment, ErrNoObject or
// ErrNoCold if there is no such object.
func (l *Ledger) ListObject(id string) error {
	_, _, err := l.mover.listObject(id, manifest.Object{})
	return err
}

// ListVerifiedObject adds an object of a segment to the manifest on disk, unless the segment has one. The
// caller must have read all of the object back. The segment can then be evicted although the log has not
// recorded that object, so the caller must also call RelistObjects regularly.
func (l *Ledger) ListVerifiedObject(g manifest.Segment, verified manifest.Object) error {
	if err := l.replay.saveThrough(g.LastSeq); err != nil {
		return fmt.Errorf("list the object of segment %s: %w", infoOf(g).ID, err)
	}
	_, _, err := l.mover.listObject(infoOf(g).ID, verified)
	return err
}

// RelistObjects switches each segment to the object that the log has recorded, if the manifest lists
// another. That happens if an object of ListVerifiedObject was lost or corrupt before it could be recorded.
func (l *Ledger) RelistObjects(ctx context.Context) error {
	for _, r := range l.Objects() {
		g, t, err := l.mover.tableOf(tlog.SegmentID(r.FirstSeq, r.LastSeq))
		if err != nil {
			continue // This member has yet to install the segment.
		}
		isListedWrongly := g.Object.Exists() && g.Object != r.Object
		isReadWrongly := t.isCold() && t.object != r.Object
		if g.Root != r.Root || (!isListedWrongly && !isReadWrongly) {
			continue
		}
		if err := l.mover.relistObject(ctx, r); err != nil {
			return fmt.Errorf("switch segment %s to its recorded object: %w", infoOf(g).ID, err)
		}
	}
	return nil
}

// relistObject changes the manifest first. After a crash, Open finds that the old metadata tail does not
// match the object, and downloads the right one.
func (m *mover) relistObject(ctx context.Context, r manifest.Recorded) error {
	id := tlog.SegmentID(r.FirstSeq, r.LastSeq)
	defer m.beginMove(id)()
	g, t, err := m.replaceListedObject(id, r.Object)
	if err != nil || !t.isCold() {
		return err
	}
	return m.replaceTail(ctx, g, t, t.thin != nil)
}

// replaceListedObject durably changes a segment's object, and returns the segment and its table.
func (m *mover) replaceListedObject(id string, object manifest.Object) (manifest.Segment, *table, error) {
	m.l.manifestMu.Lock()
	defer m.l.manifestMu.Unlock()
	g, t, err := m.tableOf(id)
	if err != nil || g.Object == object {
		return g, t, err
	}
	g.Object = object
	if t.isCold() {
		g.Bytes = object.Bytes
	}
	state, err := m.l.peekView().state.WithObject(g.FirstSeq, g.LastSeq, g.Root, object, g.Tier, g.Bytes)
	if err != nil {
		return g, nil, err
	}
	if err := m.l.dir.writeManifest(state); err != nil {
		return g, nil, err
	}
	m.l.updateView(func(v *view) { v.state = state })
	return g, t, nil
}

// ListPublishedObjects adds the objects of a state that this cluster has published to the manifest on
// disk. Their segments can then be evicted before this member has applied the objects' records.
func (l *Ledger) ListPublishedObjects(published *manifest.State) error {
	var recorded []manifest.Recorded
	for _, g := range published.Segments {
		recorded = append(recorded, manifest.Recorded{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Root: g.Root, Object: g.Object})
	}
	l.manifestMu.Lock()
	defer l.manifestMu.Unlock()
	v, err := l.acquire()
	if err != nil {
		return err
	}
	defer v.release()
	state, err := withObjects(v.state, recorded)
	if err != nil || state == v.state {
		return err
	}
	if err := l.replay.saveThrough(state.TreeSize); err != nil {
		return fmt.Errorf("list the published objects: %w", err)
	}
	if err := l.dir.writeManifest(state); err != nil {
		return fmt.Errorf("list the published objects: write the manifest: %w", err)
	}
	l.updateView(func(v *view) { v.state = state })
	return nil
}

// beginMove waits for other moves and pins the segment, so that files not yet used by readers are
// not removed. The caller must call done.
func (m *mover) beginMove(id string) (done func()) {
	m.mu.Lock()
	m.l.files.pin(id)
	return func() {
		m.l.files.unpin(id)
		m.mu.Unlock()
	}
}

func (m *mover) evictSegment(ctx context.Context, id string) error {
	defer m.beginMove(id)()
	g, t, err := m.tableOf(id)
	if err != nil || t.isCold() {
		return err
	}
	// Once the object is listed, a restarted member may evict the segment before it has replayed its log.
	if err := m.l.replay.saveThrough(g.LastSeq); err != nil {
		return fmt.Errorf("evict segment %s: %w", id, err)
	}
	g, t, err = m.listObject(id, manifest.Object{})
	if err != nil || t.isCold() {
		return err
	}
	m.l.filters.buildBeforeEviction(ctx, t)
	meta, err := m.l.segments.fetchMeta(ctx, m.l.dir.metaFile(id), g)
	if err != nil {
		return fmt.Errorf("evict segment %s: %w", id, err)
	}
	defer meta.release() // each view has its own reference
	if err := m.switchTable(t, meta, ""); err != nil {
		return fmt.Errorf("evict segment %s: %w", id, err)
	}
	if usage, _ := m.l.DiskUsage(); usage.HeadroomBytes > 0 {
		m.l.holds.yield(t)
	}
	if b := meta.proofBlocks(); b != nil {
		_ = b.store(ctx) // on failure, storeProofBlocks tries again
	}
	m.l.metrics.evictions.Inc()
	m.l.opts.Logger.Info("segment evicted; reading from its object", "segment", id, "object", g.Object.Name)
	return nil
}

func (m *mover) fetchSegment(ctx context.Context, id string) error {
	defer m.beginMove(id)()
	g, t, err := m.coldSegment(id)
	if t == nil {
		return err
	}
	whole, name, err := m.l.segments.fetchWhole(ctx, g, nil, func(int) {})
	if err != nil {
		return fmt.Errorf("fetch segment %s: %w", id, err)
	}
	defer whole.release()
	if err := m.switchTable(t, whole, name); err != nil {
		return fmt.Errorf("fetch segment %s: %w", id, err)
	}
	m.l.metrics.fetches.Inc()
	m.l.opts.Logger.Info("segment fetched from the object store", "segment", id, "object", g.Object.Name)
	return nil
}

func (m *mover) renewMeta(ctx context.Context, id string) error {
	defer m.beginMove(id)()
	g, t, err := m.coldSegment(id)
	if t == nil {
		return err
	}
	if err := m.replaceTail(ctx, g, t, t.thin != nil); err != nil {
		return fmt.Errorf("renew the metadata tail of segment %s: %w", id, err)
	}
	return nil
}

// replaceTail downloads a whole or a thin metadata tail for the evicted segment g, which t reads.
func (m *mover) replaceTail(ctx context.Context, g manifest.Segment, t *table, isThin bool) (err error) {
	name := m.l.segments.fileOf(t)
	var meta *table
	if isThin {
		meta, err = m.l.segments.fetchThin(ctx, name, g, m.l.peekView().state, m.l.readOwnTile)
	} else {
		meta, err = m.l.segments.fetchMeta(ctx, name, g)
	}
	if err != nil {
		return err
	}
	defer meta.release()
	return m.switchTable(t, meta, "")
}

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
	state, err := withObjects(m.l.peekView().state, m.l.Objects())
	if err != nil {
		return g, nil, err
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

// withObjects returns state with those of the recorded objects that its segments lack.
func withObjects(state *manifest.State, recorded []manifest.Recorded) (_ *manifest.State, err error) {
	for _, r := range recorded {
		g, ok := state.Segment(r.FirstSeq)
		isSame := ok && g.FirstSeq == r.FirstSeq && g.LastSeq == r.LastSeq && g.Root == r.Root
		if !isSame || g.Object.Exists() {
			continue
		}
		state, err = state.WithObject(g.FirstSeq, g.LastSeq, r.Root, r.Object, manifest.Both, g.Bytes)
		if err != nil {
			return nil, err
		}
	}
	return state, nil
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
		if err := m.l.opts.FS.Rename(from, m.l.dir.segmentFile(id)); err != nil {
			return err
		}
		if err := m.l.opts.FS.SyncDir(m.l.dir.segmentDir()); err != nil {
			return err
		}
		// otherwise a later Fetch could overwrite the live file through its old name
		if err := m.l.opts.FS.SyncDir(m.l.dir.incomingDir()); err != nil {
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
