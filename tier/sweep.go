package tier

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// sweepState is the progress of the sweep, which deletes unreferenced objects.
type sweepState struct {
	cursor        objstore.SweepCursor // used only by the sweep job
	failedOnce    bool                 // an error occurred during the current sweep
	recordedSince map[string]time.Time // by name, when this leader first saw the object recorded
	backoff
}

// sweepsPerDeleteAfter is the number of sweeps per Options.DeleteAfter.
const sweepsPerDeleteAfter = 4

func (t *Daemon) nextSweep(now time.Time) *task {
	if !t.IsLeader() { // only the leader sweeps and reports sweep problems
		t.problems[jobSweep], t.sweep.recordedSince = condition.Report{}, nil
		return nil
	}
	if t.running[jobSweep] > 0 || !t.archive.known || now.Before(t.sweep.until) || t.host.TailsOutstanding() {
		return nil
	}
	return &task{jobSweep, t.sweepPage}
}

// sweepPage sweeps one page of the store's listing.
func (t *Daemon) sweepPage(ctx context.Context) {
	t.mu.Lock()
	nonce, cursor, size := t.rand.Uint64(), t.sweep.cursor, t.archive.published.size
	store := &checkedStore{t.opts.Store, t, t.archive.published.manifest}
	t.mu.Unlock()
	found, err := objstore.Sweep(ctx, store, objstore.SweepOptions{Keep: t.isNeeded, Instead: t.compactedObject,
		Known: t.recordedFor, Uploading: t.Uploading, Published: size, Age: t.opts.DeleteAfter, Pages: 1, Now: t.host.Now,
		Nonce: func() uint64 { return nonce }}, &cursor)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sweep.cursor = cursor
	t.metrics.swept.Add(float64(found.Deleted + found.Aborted))
	if found.Deleted+found.Aborted > 0 {
		t.host.Logger.Info("deleted unreferenced objects and uploads", "objects", found.Deleted, "bytes", found.Bytes,
			"uploads", found.Aborted)
	}
	now := t.host.Now()
	switch {
	case ctx.Err() != nil:
	case isForeign(err):
		if t.access.usable {
			t.fence(jobSweep, err)
		}
	case errors.Is(err, errOtherPublication):
		t.archive.known, t.archive.due = false, true
	case found.Done:
		if err != nil || !t.sweep.failedOnce {
			t.recordResult(jobSweep, err)
		}
		t.sweep.failedOnce, t.sweep.backoff = false, backoff{until: now.Add(t.opts.DeleteAfter / sweepsPerDeleteAfter)}
		t.forgetUnrecorded()
	case err != nil:
		t.recordResult(jobSweep, err)
		t.sweep.failedOnce = true
		d := t.sweep.recordFailure(now, err, t.rand.Float64())
		t.host.Logger.Warn("failed to delete some unreferenced objects; will retry", "objects", found.Failed,
			"error", err, "retry_in", d)
	default:
		t.sweep.backoff = backoff{}
	}
}

// recordedFor returns how long this node has known an object to be recorded.
func (t *Daemon) recordedFor(name string) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.host.Now()
	t.sweep.noteRecorded(name, now)
	return now.Sub(t.sweep.recordedSince[name])
}

// noteRecorded records the time of the first call for an object.
func (s *sweepState) noteRecorded(name string, now time.Time) {
	if s.recordedSince == nil {
		s.recordedSince = make(map[string]time.Time)
	}
	if _, ok := s.recordedSince[name]; !ok {
		s.recordedSince[name] = now
	}
}

// forgetUnrecorded drops the times of objects that are no longer recorded. The caller must hold mu.
func (t *Daemon) forgetUnrecorded() {
	if len(t.sweep.recordedSince) == 0 {
		return
	}
	recorded := make(map[string]bool)
	for _, r := range t.host.Ledger().Objects() {
		recorded[r.Object.Name] = true
	}
	maps.DeleteFunc(t.sweep.recordedSince, func(name string, _ time.Time) bool { return !recorded[name] })
}

// isNeeded reports whether an object must be kept. These objects are needed: the object of any
// recorded segment, even if its upload is not yet recorded; any object in the published state; and
// the inputs of a compaction whose output is not yet published. The archive consists of those
// inputs until then, and members may read them.
func (t *Daemon) isNeeded(name string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p, err := objstore.ParseSegmentName(name)
	a := &t.archive
	if err != nil || !t.IsLeader() || !a.known || a.published.objects[name] || t.uploads[p.First()] != nil {
		return true
	}
	span := manifest.Range{FirstSeq: p.FirstSeq, LastSeq: p.LastSeq}
	now, ok := t.host.Ledger().SegmentContaining(span)
	if !ok {
		return span.LastSeq >= a.published.size || !t.crossesRecorded(span)
	}
	return now.Object.Name == name || !a.published.objects[now.Object.Name]
}

// crossesRecorded reports whether a range of seqs starts or ends inside a recorded segment. That is
// never true of this ledger's own segments, because compaction only removes boundaries. Such an
// object belongs to another cluster that was restored from an earlier state.
func (t *Daemon) crossesRecorded(span manifest.Range) bool {
	return slices.ContainsFunc(t.host.Ledger().Recorded(), func(r manifest.Recorded) bool {
		return r.FirstSeq < span.FirstSeq && span.FirstSeq <= r.LastSeq || r.FirstSeq <= span.LastSeq && span.LastSeq < r.LastSeq
	})
}

// compactedObject returns the object name of the compaction that absorbed a segment, or "". Lagging
// members, and scans that started before the compaction, read the input until they adopt that
// object.
func (t *Daemon) compactedObject(name string) string {
	p, err := objstore.ParseSegmentName(name)
	if err != nil {
		return ""
	}
	now, ok := t.host.Ledger().SegmentContaining(manifest.Range{FirstSeq: p.FirstSeq, LastSeq: p.LastSeq})
	if !ok || now.FirstSeq == p.FirstSeq && now.LastSeq == p.LastSeq {
		return ""
	}
	return now.Object.Name
}

// Uploading reports whether this node is uploading an object. It is safe for concurrent use.
func (t *Daemon) Uploading(name string) bool {
	if t.scrubber.isUploading(name) {
		return true
	}
	p, err := objstore.ParseSegmentName(name)
	if err != nil {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	u := t.uploads[p.First()]
	return u != nil && u.cancel != nil
}

// errOtherPublication means that another leader of this cluster has published since this one last
// checked.
var errOtherPublication = errors.New("the published state differs from the one known to this leader")

// checkedStore wraps the store for a sweep. Before each page it checks that this cluster owns the
// archive and that the publication used by isNeeded is still the newest. Every listed object
// therefore predates any takeover and cannot be the new owner's work.
type checkedStore struct {
	objstore.Store
	t        *Daemon
	manifest string // publication used by Keep, or empty
}

func (p *checkedStore) checkPublication(ctx context.Context) error {
	now, err := p.t.checkOwnerRetrying(ctx)
	if err == nil && now.Manifest != p.manifest {
		err = fmt.Errorf("%w: the published manifest is %q", errOtherPublication, now.Manifest)
	}
	return err
}

func (p *checkedStore) List(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	if err := p.checkPublication(ctx); err != nil {
		return objstore.Page{}, err
	}
	return p.Store.List(ctx, prefix, after, limit)
}

func (p *checkedStore) Uploads(ctx context.Context, prefix string, after objstore.Upload, limit int,
) (objstore.UploadPage, error) {
	if err := p.checkPublication(ctx); err != nil {
		return objstore.UploadPage{}, err
	}
	return p.Store.Uploads(ctx, prefix, after, limit)
}
