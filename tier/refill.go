package tier

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A refill closes a gap (gaps.go) by uploading the object again under its recorded name. Its source
// must have the recorded SHA-256, so the log does not change and any member can do it.

var (
	errNoOriginal = errors.New("this node does not have the original file; start the member that has it, " +
		"or copy it from the previous store with scribe tier copy --segments-only")
	errOtherObject = errors.New("the store has a different object under the segment's name; run scribe scrub")
)

// nextRefill returns a listing of the store if one is due, and otherwise the next refill.
func (t *Daemon) nextRefill(now time.Time) *task {
	mayHaveStaleRecords := t.host.Status().Leader == 0 || t.host.Rebuilding()
	if t.running[jobRefill] > 0 || mayHaveStaleRecords || now.Before(t.gaps.until) {
		return nil
	}
	if !now.Before(t.gaps.listAt) {
		return &task{jobRefill, t.runListing}
	}
	due := slices.DeleteFunc(t.confirmedGaps(), func(g *gap) bool { return now.Before(g.until) })
	if len(due) == 0 {
		return nil
	}
	direction := 1
	if !t.IsLeader() { // start at the other end, so as not to duplicate the leader's uploads
		direction = -1
	}
	next := slices.MinFunc(due, func(a, b *gap) int {
		return cmp.Or(cmp.Compare(a.failures, b.failures), direction*cmp.Compare(a.recorded.FirstSeq, b.recorded.FirstSeq))
	})
	t.gaps.uploading = next.recorded.Object.Name
	return &task{jobRefill, func(ctx context.Context) { t.runRefill(ctx, next) }}
}

// isRefilling reports whether a gap is waiting for an attempt that no failure delays. The caller must
// hold mu.
func (t *Daemon) isRefilling() bool {
	isUntried := func(g *gap) bool { return g.until.IsZero() }
	return t.gaps.until.IsZero() && slices.ContainsFunc(t.confirmedGaps(), isUntried)
}

// recheckArchive makes the next publication check the archive, and retries all refills immediately.
// The caller must hold mu.
func (t *Daemon) recheckArchive() {
	t.archive.checkAt = time.Time{}
	t.gaps.backoff = backoff{}
	for _, g := range t.gaps.byName {
		g.until = time.Time{}
	}
}

// runListing looks for gaps. A failure is only a notice, because the leader's next check of the archive
// reports it too.
func (t *Daemon) runListing(ctx context.Context) {
	_, err := t.findGaps(ctx, t.host.Ledger().Objects())
	t.jobs.Record(listingJob, t.host.Now(), err)
	if err == nil || ctx.Err() != nil {
		return
	}
	t.metrics.errors[jobRefill].Inc()
	t.host.Logger.Debug("failed to list object store; will retry", "error", err)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.gaps.listAt = t.host.Now().Add(presenceRounds * t.opts.Interval)
}

// runRefill makes one attempt to close a gap and records the outcome.
func (t *Daemon) runRefill(ctx context.Context, g *gap) {
	id := objectID(g.recorded)
	err := t.refillObject(ctx, g.recorded)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.gaps.uploading = ""
	if err == nil {
		delete(t.gaps.byName, g.recorded.Object.Name)
		t.gaps.backoff = backoff{}
		t.streaks[jobRefill] = nil
		if len(t.gaps.byName) == 0 {
			t.archive.due = true
		}
		return
	}
	if ctx.Err() != nil {
		return
	}
	now, previous := t.host.Now(), g.problem
	g.recordFailure(now, err, t.rand.Float64())
	t.metrics.errors[jobRefill].Inc()
	isStoreFailure := !errors.Is(err, errNoOriginal) && !errors.Is(err, errOtherObject)
	if !isStoreFailure {
		g.until = now.Add(refillPause)
	} else if t.streaks[jobRefill].recordFailure(id, err) {
		t.gaps.recordFailure(now, err, t.rand.Float64())
	}
	if g.problem != previous {
		t.host.Logger.Warn("failed to upload segment that the store lacks; will retry", "segment", id, "error", err)
	}
}

// refillPause is the delay after an attempt that needs another member, the scrubber or an operator.
// It is long, because each attempt may hash a file.
const refillPause = 10 * time.Minute

// refillObject uploads a recorded object from the local file or from Options.Former.
func (t *Daemon) refillObject(ctx context.Context, r manifest.Recorded) error {
	if !t.scrubber.isRecorded(r) {
		return nil // the segment was compacted
	}
	file, segment, isEvicted, err := t.host.Ledger().OpenOriginal(r)
	if err != nil && !errors.Is(err, ledger.ErrNoSegment) {
		return err
	}
	if err == nil {
		defer file.Close()
		err = t.refillFrom(ctx, file, &segment, r)
		if !errors.Is(err, errNoOriginal) {
			return err
		}
	}
	isInstalled := segment.Root == r.Root
	if isInstalled && t.isInFormerStore(ctx, r.Object) {
		return t.refillFrom(ctx, objectReader{ctx, t.opts.Former, r.Object.Name}, &segment, r)
	}
	if isEvicted && t.IsLeader() {
		// The scrubber fetches the file from a member, which may not have this store yet.
		t.scrubber.addSuspect(objectID(r))
	}
	return errNoOriginal
}

// refillFrom uploads a recorded object from source and reads it back, unless the object exists.
func (t *Daemon) refillFrom(ctx context.Context, source io.ReaderAt, segment *manifest.Segment, r manifest.Recorded) error {
	o := r.Object
	found, err := t.opts.Store.Head(ctx, o.Name)
	switch {
	case err == nil && uint64(found.Size) == o.Bytes:
		// Another member has uploaded the object since the listing.
		t.scrubber.recheckRefilled(ctx, r)
		return nil
	case err == nil || vfs.IsCorrupt(err):
		// Only the scrubber deletes a recorded object.
		if t.IsLeader() {
			t.scrubber.addSuspect(objectID(r))
		}
		return errOtherObject
	case !errors.Is(err, objstore.ErrNotFound):
		return err
	}
	body, err := objstore.NewBody(source, int64(o.Bytes))
	if err != nil {
		return err
	}
	if body.SHA256 != o.SHA256 {
		return errNoOriginal
	}
	if err := t.scrubber.checkMounted(ctx); err != nil {
		return err
	}
	made, err := t.uploader.Remake(ctx, SegmentFile(segment, source, o.Bytes, o.SHA256, o.MetaOffset), o.Name)
	if err != nil {
		t.scrubber.ReportCorruptObject(err) // a listing cannot show that the read-back failed
		return err
	}
	if made.SHA256 != o.SHA256 {
		return errOtherObject
	}
	if err := t.scrubber.checkMounted(ctx); err != nil {
		return err
	}
	t.scrubber.MarkGood(objectID(r))
	t.noteRefilled(r)
	return nil
}

// noteRefilled counts and logs an upload, and adds it to the results of the requests in progress.
func (t *Daemon) noteRefilled(r manifest.Recorded) {
	t.metrics.uploads.Inc()
	t.metrics.uploadedBytes.Add(float64(r.Object.Bytes))
	t.host.Logger.Info("missing segment uploaded and read back", "segment", objectID(r), "object", r.Object.Name)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, request := range t.requests {
		if request.stage != stageEnded {
			delete(request.recordedBefore, r.Object.Name)
		}
	}
}

// isInFormerStore reports whether Options.Former has a recorded object.
func (t *Daemon) isInFormerStore(ctx context.Context, o manifest.Object) bool {
	if t.opts.Former == nil {
		return false
	}
	isPresent, err := hasObject(ctx, t.opts.Former, o)
	return isPresent && err == nil
}

// objectReader reads an object as a file.
type objectReader struct {
	ctx   context.Context
	store objstore.Store
	name  string
}

func (r objectReader) ReadAt(p []byte, off int64) (int, error) {
	if err := objstore.ReadAt(r.ctx, r.store, r.name, p, off); err != nil {
		return 0, err
	}
	return len(p), nil
}
