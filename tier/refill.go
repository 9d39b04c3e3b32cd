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

// A refiller finds the store's gaps and closes them.
type refiller struct {
	*env
	objects *objstore.Uploader
	// These are called with mu held.
	onFirstGap, onLastGapClosed func()
	onUpload                    func(objectName string)

	byName    map[string]*gap // by object name; mu guards the gaps too
	listAt    time.Time       // when the store is next listed
	uploading string          // name of the object that is being refilled, or empty
	backoff                   // applies to all refills while the store is failing
	streak    failureStreak
}

var (
	errNoOriginal = errors.New("this node does not have the original file; start the member that has it, " +
		"or copy it from the previous store with scribe tier copy --segments-only")
	errOtherObject = errors.New("the store has a different object under the segment's name; run scribe scrub")
)

// next returns a listing of the store if one is due, and otherwise the next refill.
func (j *refiller) next(now time.Time) *task {
	mayHaveStaleRecords := j.host.Status().Leader == 0 || j.host.Rebuilding()
	if j.running[jobRefill] > 0 || mayHaveStaleRecords || now.Before(j.until) {
		return nil
	}
	if !now.Before(j.listAt) {
		return &task{jobRefill, j.runListing}
	}
	due := slices.DeleteFunc(j.confirmedGaps(), func(g *gap) bool { return now.Before(g.until) })
	if len(due) == 0 {
		return nil
	}
	direction := 1
	if !j.isLeader() { // start at the other end, so as not to duplicate the leader's uploads
		direction = -1
	}
	next := slices.MinFunc(due, func(a, b *gap) int {
		return cmp.Or(cmp.Compare(a.failures, b.failures), direction*cmp.Compare(a.recorded.FirstSeq, b.recorded.FirstSeq))
	})
	j.uploading = next.recorded.Object.Name
	return &task{jobRefill, func(ctx context.Context) { j.runRefill(ctx, next) }}
}

// isRefilling reports whether a gap is waiting for an attempt that no failure delays.
func (j *refiller) isRefilling() bool {
	isUntried := func(g *gap) bool { return g.until.IsZero() }
	return j.until.IsZero() && slices.ContainsFunc(j.confirmedGaps(), isUntried)
}

// retryNow ends the backoffs of all refills.
func (j *refiller) retryNow() {
	j.backoff = backoff{}
	for _, g := range j.byName {
		g.until = time.Time{}
	}
}

// runListing looks for gaps. A failure is only a notice, because the leader's next check of the archive
// reports it too.
func (j *refiller) runListing(ctx context.Context) {
	_, err := j.findGaps(ctx, j.host.Ledger().Objects())
	j.jobs.Record(listingJob, j.host.Now(), err)
	if err == nil || ctx.Err() != nil {
		return
	}
	j.metrics.errors[jobRefill].Inc()
	j.host.Logger.Debug("failed to list object store; will retry", "error", err)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.listAt = j.host.Now().Add(presenceRounds * j.opts.Interval)
}

// runRefill makes one attempt to close a gap and records the outcome.
func (j *refiller) runRefill(ctx context.Context, g *gap) {
	id := objectID(g.recorded)
	err := j.refillObject(ctx, g.recorded)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.uploading = ""
	if err == nil {
		delete(j.byName, g.recorded.Object.Name)
		j.backoff = backoff{}
		j.streak = nil
		if len(j.byName) == 0 {
			j.onLastGapClosed()
		}
		return
	}
	if ctx.Err() != nil {
		return
	}
	now, previous := j.host.Now(), g.problem
	g.recordFailure(now, err, j.rand.Float64())
	j.metrics.errors[jobRefill].Inc()
	isStoreFailure := !errors.Is(err, errNoOriginal) && !errors.Is(err, errOtherObject)
	if !isStoreFailure {
		g.until = now.Add(refillPause)
	} else if j.streak.recordFailure(id, err) {
		j.recordFailure(now, err, j.rand.Float64())
	}
	if g.problem != previous {
		j.host.Logger.Warn("failed to upload segment that the store lacks; will retry", "segment", id, "error", err)
	}
}

// refillPause is the delay after an attempt that needs another member, the scrubber or an operator.
// It is long, because each attempt may hash a file.
const refillPause = 10 * time.Minute

// refillObject uploads a recorded object from the local file or from Options.Former.
func (j *refiller) refillObject(ctx context.Context, r manifest.Recorded) error {
	if !j.scrubber.isRecorded(r) {
		return nil // the segment was compacted
	}
	file, segment, isEvicted, err := j.host.Ledger().OpenOriginal(r)
	if err != nil && !errors.Is(err, ledger.ErrNoSegment) {
		return err
	}
	if err == nil {
		defer file.Close()
		err = j.refillFrom(ctx, file, &segment, r)
		if !errors.Is(err, errNoOriginal) {
			return err
		}
	}
	isInstalled := segment.Root == r.Root
	if isInstalled && j.isInFormerStore(ctx, r.Object) {
		return j.refillFrom(ctx, objectReader{ctx, j.opts.Former, r.Object.Name}, &segment, r)
	}
	if isEvicted && j.isLeader() {
		// The scrubber fetches the file from a member, which may not have this store yet.
		j.scrubber.addSuspect(objectID(r))
	}
	return errNoOriginal
}

// refillFrom uploads a recorded object from source and reads it back, unless the object exists.
func (j *refiller) refillFrom(ctx context.Context, source io.ReaderAt, segment *manifest.Segment, r manifest.Recorded) error {
	o := r.Object
	found, err := j.opts.Store.Head(ctx, o.Name)
	switch {
	case err == nil && uint64(found.Size) == o.Bytes:
		// Another member has uploaded the object since the listing.
		j.scrubber.recheckRefilled(ctx, r)
		return nil
	case err == nil || vfs.IsCorrupt(err):
		// Only the scrubber deletes a recorded object.
		if j.isLeader() {
			j.scrubber.addSuspect(objectID(r))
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
	if err := j.scrubber.checkMounted(ctx); err != nil {
		return err
	}
	made, err := j.objects.Remake(ctx, SegmentFile(segment, source, o.Bytes, o.SHA256, o.MetaOffset), o.Name)
	if err != nil {
		j.scrubber.ReportCorruptObject(err) // a listing cannot show that the read-back failed
		return err
	}
	if made.SHA256 != o.SHA256 {
		return errOtherObject
	}
	if err := j.scrubber.checkMounted(ctx); err != nil {
		return err
	}
	j.scrubber.MarkGood(objectID(r))
	j.noteRefilled(r)
	return nil
}

// noteRefilled counts, logs and reports an upload. The caller must not hold mu.
func (j *refiller) noteRefilled(r manifest.Recorded) {
	j.metrics.uploads.Inc()
	j.metrics.uploadedBytes.Add(float64(r.Object.Bytes))
	j.host.Logger.Info("missing segment uploaded and read back", "segment", objectID(r), "object", r.Object.Name)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.onUpload(r.Object.Name)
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
