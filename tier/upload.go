package tier

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// An upload has these steps, each of which must succeed before the next:
//
//  1. Verify the whole file against its checksums and the root.
//  2. Upload it with its SHA-256, unless the object exists.
//  3. Read the whole object back.
//  4. Propose the object to the log until it is recorded.
//  5. Any member may now evict its file (eviction.go).
//
// After a crash, the next leader starts from step 1 and finds the existing object.

// upload is the state of one segment's upload. Daemon.mu guards its fields. The segment and name
// fields are immutable, and object is immutable once it is verified.
type upload struct {
	segment  manifest.Segment
	name     string // the segment's first object name; object may have an alternate name
	object   manifest.Object
	cancel   context.CancelFunc // non-nil while in progress
	verified bool               // the object was read back and is waiting to be recorded
	failure
}

// isDue reports whether a segment is old enough to upload, or a request, the archive or a member's
// disk is waiting for it.
func (t *Daemon) isDue(g *manifest.Segment, now time.Time) bool {
	return t.host.Overdue(now, g.LastSeq, g.LastTime, t.opts.MinAge) >= 0 || g.LastSeq < t.requestedThrough() ||
		t.isCatchingUp(now) || t.areUploadsUrgent()
}

// nextUpload returns the upload with the fewest failures, so that one that always fails does not
// delay the others.
func (t *Daemon) nextUpload(now time.Time) *task {
	if !t.IsLeader() {
		t.cancelUploads()
		return nil
	}
	mayBeDue := t.uploadsDue || t.areUploadsUrgent()
	if !mayBeDue || t.running[jobUpload] >= t.opts.Uploads || now.Before(t.uploadBackoff.until) {
		return nil
	}
	// The oldest go first, so that new segments cannot starve the inputs of a stuck compaction.
	waiting := append(t.host.Ledger().Untiered(), t.overdueCompactions(now)...)
	slices.SortFunc(waiting, func(a, b manifest.Segment) int { return cmp.Compare(a.FirstSeq, b.FirstSeq) })
	var next *upload // first upload with the fewest failures
	for _, g := range waiting {
		if !t.isDue(&g, now) {
			continue
		}
		name := objstore.SegmentName(g.FirstSeq, g.LastSeq, g.Root)
		u := t.uploads[name]
		if u == nil {
			u = &upload{segment: g, name: name}
			t.uploads[name] = u
		}
		if !u.verified && u.cancel == nil && !now.Before(u.until) && (next == nil || u.failures < next.failures) {
			next = u
		}
		if next != nil && next.failures == 0 {
			break
		}
	}
	if next == nil {
		t.uploadsDue = false
		return nil
	}
	ctx, cancel := context.WithCancel(t.ctx)
	next.cancel = cancel
	return &task{jobUpload, func(context.Context) { t.runUpload(ctx, next) }}
}

// compactionWait is how long the upload of a segment that is about to be compacted is deferred,
// unless a compaction is known to be stuck.
const compactionWait = time.Hour

// overdueCompactions returns the segments that this node has seen waiting for a compaction for at
// least compactionWait, or that cannot wait.
func (t *Daemon) overdueCompactions(now time.Time) (late []manifest.Segment) {
	cannotWait := t.isCatchingUp(now) || t.areUploadsUrgent() || len(t.host.Ledger().StuckCompactions()) > 0
	compacting := make(map[string]time.Time)
	for _, g := range t.host.Ledger().UntieredInMerges() {
		id := tlog.SegmentID(g.FirstSeq, g.LastSeq)
		since, known := t.compactingSince[id]
		if !known {
			since = now
		}
		compacting[id] = since
		if now.Sub(since) >= compactionWait || cannotWait {
			late = append(late, g)
		}
	}
	t.compactingSince = compacting
	return late
}

// cancelUploads cancels the uploads in progress, as when leadership is lost. Verified uploads are
// kept, because their objects belong to recorded segments and are never swept.
func (t *Daemon) cancelUploads() {
	for _, u := range t.uploads {
		if u.cancel != nil {
			u.cancel()
		}
	}
}

// runUpload makes one attempt to upload a segment and records the outcome.
func (t *Daemon) runUpload(ctx context.Context, u *upload) {
	o, made, err := t.uploadFile(ctx, &u.segment)
	t.mu.Lock()
	defer t.mu.Unlock()
	ended := ctx.Err() != nil // this node lost leadership or is closing
	u.cancel()
	u.cancel = nil
	id := tlog.SegmentID(u.segment.FirstSeq, u.segment.LastSeq)
	switch {
	case t.fencedOwner != "": // another cluster now owns the archive and will delete the object
		delete(t.uploads, u.name)
	case err == nil:
		u.object, u.verified = recordedObject(o), true
		t.uploadBackoff, t.streaks[jobUpload], u.failure = backoff{}, nil, failure{}
		t.updateVerified()
		t.metrics.uploads.Inc()
		t.metrics.uploadedBytes.Add(float64(o.Bytes))
		t.host.Logger.Info("segment uploaded and read back", "segment", id, "object", o.Name, "bytes", o.Bytes,
			"made", made)
		t.host.WakeRaftLoop()
	case errors.Is(err, ledger.ErrNoSegment): // compacted concurrently
		delete(t.uploads, u.name)
	case ended:
	default:
		now := t.host.Now()
		d := u.recordFailure(now, err, t.rand.Float64())
		t.uploadFailures++
		t.metrics.errors[jobUpload].Inc()
		if errors.As(err, new(*vfs.CorruptError)) { // the file or object is corrupt, which is not a store failure
			if errors.Is(err, objstore.ErrMismatch) { // still corrupt after a re-upload, so back off longer
				d = objstore.Backoff{Base: time.Minute, Max: time.Hour}.Delay(u.failures, 0, t.rand.Float64())
				u.until = now.Add(d)
			}
			t.host.Logger.Error("cannot upload segment", "segment", id, "error", err, "retry_in", d)
			break
		}
		if t.streaks[jobUpload].recordFailure(id, err) {
			d = max(d, t.uploadBackoff.recordFailure(now, err, t.rand.Float64()))
		}
		t.host.Logger.Warn("upload failed; keeping segment locally and retrying", "segment", id, "error", err,
			"retry_in", d)
	}
	t.uploadsDue = true
}

// dropRecordedUploads drops uploads that the log has recorded or whose segments were compacted. The
// caller must hold mu.
func (t *Daemon) dropRecordedUploads() {
	forgotten := false
	for name, u := range t.uploads {
		if u.cancel == nil && !t.host.Ledger().LacksObject(&u.segment) {
			delete(t.uploads, name)
			forgotten = true
			if u.verified && t.IsLeader() {
				t.noteRecorded(u.object.Name)
			}
		}
	}
	if forgotten {
		t.updateVerified()
	}
}

// updateVerified rebuilds the list of verified uploads for Wants. The caller must hold mu.
func (t *Daemon) updateVerified() {
	var list []*upload
	for _, u := range t.uploads {
		if u.verified {
			list = append(list, u)
		}
	}
	slices.SortFunc(list, func(a, b *upload) int { return cmp.Compare(a.segment.FirstSeq, b.segment.FirstSeq) })
	t.verified.Store(&list)
}

// Wants returns the commands that the daemon needs: the records of uploaded objects, and a seal for
// a revocation. The leader's raft loop calls it. t may be nil.
func (t *Daemon) Wants() (wants []ledger.MaintenanceCommand) {
	if t == nil {
		return nil
	}
	wants = t.revocationSeals()
	list := t.verified.Load()
	if list == nil {
		return wants
	}
	for _, u := range *list {
		if t.host.Ledger().LacksObject(&u.segment) {
			wants = append(wants, ledger.TieredCommand(u.segment, u.object))
		}
	}
	return wants
}
