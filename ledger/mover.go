package ledger

import (
	"context"
	"fmt"
	"sync"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// mover moves segments between their files here and the object store. A segment loses its file in this order, and each step is
// durable before the next:
//
//	the log says that there is an object → the manifest here lists it → its meta tail is here, verified against the root
//	  → reads go to the object → the file is removed after its last reader
//
// After a crash at any point Open finds the file, or the object in the manifest with the meta tail beside it. Open removes what a
// half-done eviction has left, and Evict begins anew. A file comes back the other way: the whole object is here, verified → reads
// go to the file → the meta tail is removed.
type mover struct {
	l  *Ledger
	mu sync.Mutex // held through each move: one at a time, but for those of FetchAll
}

// Evict removes the file of a segment that has an object. It returns nil when the file is gone, or was before. ErrNoSegment,
// ErrNoObject or ErrNoCold say that it cannot be evicted; a *ColdError that the store gave no meta tail of this segment: then the
// file stays. For any goroutine.
func (l *Ledger) Evict(ctx context.Context, id string) error { return l.mover.evict(ctx, id) }

// Fetch brings back the file of an evicted segment. It returns nil when the file is here, or never went. After an error, and in a
// later process, the next call continues where this one ended. For any goroutine.
func (l *Ledger) Fetch(ctx context.Context, id string) error { return l.mover.fetch(ctx, id) }

// RenewMeta replaces the meta tail of an evicted segment by a new copy, after damage was found in it: a *ColdError with a
// *vfs.CorruptError behind the object's meta offset.
func (l *Ledger) RenewMeta(ctx context.Context, id string) error { return l.mover.renewMeta(ctx, id) }

// FetchAll brings back the files of all evicted segments, several at a time (default 4, at most 16), and reports progress, one
// call at a time. After an error, and in a later process, the next call continues where this one ended. Evict and Fetch wait
// meanwhile. Segments that are evicted later are not brought back.
func (l *Ledger) FetchAll(ctx context.Context, parallel int, progress func(FetchProgress)) error {
	return l.mover.fetchAll(ctx, parallel, progress)
}

// ListObject has the manifest on disk list the object of a segment, if the log has recorded one. A file that takes the place
// of the segment's own may then have another length. ErrNoSegment, ErrNoObject or ErrNoCold when it has none.
func (l *Ledger) ListObject(id string) error {
	_, _, err := l.mover.listObject(id, manifest.Object{})
	return err
}

// begin waits for other moves, and pins the segment: files of it that readers do not use yet are not removed. The caller calls
// done at the end.
func (m *mover) begin(id string) (done func()) {
	m.mu.Lock()
	m.l.files.Pin(id)
	return func() {
		m.l.files.Unpin(id)
		m.mu.Unlock()
	}
}

func (m *mover) evict(ctx context.Context, id string) error {
	defer m.begin(id)()
	g, t, err := m.listObject(id, manifest.Object{})
	if err != nil || t.cold() {
		return err
	}
	meta, err := m.l.segments.fetchMeta(ctx, m.l.dir.metaFile(id), g)
	if err != nil {
		return fmt.Errorf("evict segment %s: %w", id, err)
	}
	defer meta.release() // each view has its own reference
	if err := m.switchTable(t, meta, ""); err != nil {
		return fmt.Errorf("evict segment %s: %w", id, err)
	}
	m.l.metrics.evictions.Inc()
	m.l.opts.Logger.Info("segment evicted: its object is read from now on", "segment", id, "object", g.Object.Name)
	return nil
}

func (m *mover) fetch(ctx context.Context, id string) error {
	defer m.begin(id)()
	g, t, err := m.coldOf(id)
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
	m.l.opts.Logger.Info("segment fetched: its file is here again", "segment", id, "object", g.Object.Name)
	return nil
}

func (m *mover) renewMeta(ctx context.Context, id string) error {
	defer m.begin(id)()
	g, t, err := m.coldOf(id)
	if t == nil {
		return err
	}
	meta, err := m.l.segments.fetchMeta(ctx, m.l.dir.metaFile(id), g)
	if err != nil {
		return fmt.Errorf("renew the meta tail of segment %s: %w", id, err)
	}
	defer meta.release()
	return m.switchTable(t, meta, "")
}
