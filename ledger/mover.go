package ledger

import (
	"context"
	"fmt"
	"sync"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// A mover moves segments between local files and the object store. Eviction takes these steps, each
// of which is durable before the next starts:
//
//  1. The log records the object.
//  2. The local manifest lists the object.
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
func (l *Ledger) Evict(ctx context.Context, id string) error { return l.mover.evictSegment(ctx, id) }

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
	g, t, err := m.listObject(id, manifest.Object{})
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
	meta, err := m.l.segments.fetchMeta(ctx, m.l.dir.metaFile(id), g)
	if err != nil {
		return fmt.Errorf("renew the metadata tail of segment %s: %w", id, err)
	}
	defer meta.release()
	return m.switchTable(t, meta, "")
}
