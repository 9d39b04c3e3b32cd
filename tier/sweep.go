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

// sweepState is the progress of the sweep, which deletes objects that nobody needs.
type sweepState struct {
	cursor        objstore.SweepCursor // only the sweeping job uses it
	failedOnce    bool                 // an error was met since the sweep last began at its start
	recordedSince map[string]time.Time // when this leader first knew that an object is recorded, by name
	backoff
}

// sweepShare is how many sweeps begin within Options.DeleteAfter.
const sweepShare = 4

func (t *Daemon) nextSweep(now time.Time) *work {
	if !t.Leads() { // the leader sweeps, and reports its problems
		t.problems[jobSweep], t.sweep.recordedSince = condition.Report{}, nil
		return nil
	}
	if t.running[jobSweep] > 0 || !t.archive.known || now.Before(t.sweep.until) || t.host.TailsOutstanding() {
		return nil
	}
	return &work{jobSweep, t.sweepPage}
}

// sweepPage sweeps one page of the store's listing.
func (t *Daemon) sweepPage(ctx context.Context) {
	t.mu.Lock()
	nonce, cursor, size := t.rand.Uint64(), t.sweep.cursor, t.archive.published.size
	store := &checkedStore{t.opts.Store, t, t.archive.published.manifest}
	t.mu.Unlock()
	found, err := objstore.Sweep(ctx, store, objstore.SweepOptions{Keep: t.isNeeded, Instead: t.mergedObject,
		Known: t.recordedFor, Uploading: t.Uploading, Published: size, Age: t.opts.DeleteAfter, Pages: 1, Now: t.host.Now,
		Nonce: func() uint64 { return nonce }}, &cursor)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sweep.cursor = cursor
	t.metrics.swept.Add(float64(found.Deleted + found.Aborted))
	if found.Deleted+found.Aborted > 0 {
		t.host.Logger.Info("left over objects and uploads deleted", "objects", found.Deleted, "bytes", found.Bytes,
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
		t.sweep.failedOnce, t.sweep.backoff = false, backoff{until: now.Add(t.opts.DeleteAfter / sweepShare)}
		t.forgetUnrecorded()
	case err != nil:
		t.recordResult(jobSweep, err)
		t.sweep.failedOnce = true
		d := t.sweep.failed(now, err, t.rand.Float64())
		t.host.Logger.Warn("what is left over could not be deleted, or not all; it is tried again", "objects", found.Failed,
			"error", err, "retry_in", d)
	default:
		t.sweep.backoff = backoff{}
	}
}

// recordedFor returns how long this node has known that an object is recorded.
func (t *Daemon) recordedFor(name string) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.host.Now()
	t.sweep.noteRecorded(name, now)
	return now.Sub(t.sweep.recordedSince[name])
}

// noteRecorded remembers when it was first called for an object.
func (s *sweepState) noteRecorded(name string, now time.Time) {
	if s.recordedSince == nil {
		s.recordedSince = make(map[string]time.Time)
	}
	if _, ok := s.recordedSince[name]; !ok {
		s.recordedSince[name] = now
	}
}

// forgetUnrecorded drops the times of objects that are no longer recorded. The caller holds mu.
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

// isNeeded says whether an object must stay in the store. That holds for the object of every recorded segment, whether its
// upload is recorded or not; for every object that the published state names; and for each input of a merge until the merge's
// own object is published, since the archive consists of the inputs until then, and members may read them.
func (t *Daemon) isNeeded(name string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p, err := objstore.ParseSegmentName(name)
	a := &t.archive
	if err != nil || !t.Leads() || !a.known || a.published.objects[name] || t.uploads[p.First()] != nil {
		return true
	}
	span := manifest.Range{FirstSeq: p.FirstSeq, LastSeq: p.LastSeq}
	now, ok := t.host.Ledger().Holder(span)
	if !ok {
		return span.LastSeq >= a.published.size || !t.crossesRecorded(span)
	}
	return now.Object.Name == name || !a.published.objects[now.Object.Name]
}

// crossesRecorded says whether a range of seqs begins or ends inside a recorded segment. No segment of this ledger ever has
// such a range, because merges only remove boundaries. An object with one is of another cluster that was restored from an
// earlier state.
func (t *Daemon) crossesRecorded(span manifest.Range) bool {
	return slices.ContainsFunc(t.host.Ledger().Recorded(), func(r manifest.Recorded) bool {
		return r.FirstSeq < span.FirstSeq && span.FirstSeq <= r.LastSeq || r.FirstSeq <= span.LastSeq && span.LastSeq < r.LastSeq
	})
}

// mergedObject returns the name of the object of the merge that has taken in a segment; empty when there is none. Members
// that lag behind the merge, and scans that began before it, read the input until they take over the merge's object.
func (t *Daemon) mergedObject(name string) string {
	p, err := objstore.ParseSegmentName(name)
	if err != nil {
		return ""
	}
	now, ok := t.host.Ledger().Holder(manifest.Range{FirstSeq: p.FirstSeq, LastSeq: p.LastSeq})
	if !ok || now.FirstSeq == p.FirstSeq && now.LastSeq == p.LastSeq {
		return ""
	}
	return now.Object.Name
}

// Uploading says whether this node is uploading an object. Any goroutine may call it.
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

// errOtherPublication is the error of a sweep when another leader of this cluster has published since.
var errOtherPublication = errors.New("what is published is not what this leader knows")

// checkedStore is the store that a sweep lists. Before each page it checks that this cluster owns the archive, and that the
// publication that isNeeded goes by is still the newest one. So each listed object was put before the archive could change
// hands, and none of them can be new work of a cluster that takes it over.
type checkedStore struct {
	objstore.Store
	t        *Daemon
	manifest string // of the publication that Keep goes by; empty: none
}

func (p *checkedStore) checkPublication(ctx context.Context) error {
	now, err := p.t.checkOwnerRetrying(ctx)
	if err == nil && now.Manifest != p.manifest {
		err = fmt.Errorf("%w: it is %q", errOtherPublication, now.Manifest)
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
