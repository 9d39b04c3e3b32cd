package tier

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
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

// upload is the state of one segment's upload. env.mu guards its fields. The segment and name
// fields are immutable, and object is immutable once it is verified.
type upload struct {
	segment  manifest.Segment
	name     string // the segment's first object name; object may have an alternate name
	object   manifest.Object
	cancel   context.CancelFunc // non-nil while in progress
	verified bool               // the object was read back and is waiting to be recorded
	failure
}

// An uploader makes the leader's uploads, and proposes their objects to the log. chooseUpload
// (uploadplan.go) decides what it uploads next.
type uploader struct {
	*env
	digests *digestLists
	objects *objstore.Uploader

	// verified holds the uploads waiting to be recorded in the log, and withoutLog is the segment that
	// uploadWithoutRecord is uploading, or nil. The values that they point to are immutable.
	verified   atomic.Pointer[[]*upload]
	withoutLog atomic.Pointer[manifest.Segment]

	byName          map[string]*upload   // by object name
	isDue           bool                 // an upload may be needed
	compactingSince map[string]time.Time // by segment ID, when its upload first waited for a compaction
	storeBackoff    backoff              // applies to all uploads while the store is failing
	streak          failureStreak
	failureCount    uint64 // all failed attempts so far
}

// schedule makes the next step look for a segment to upload.
func (j *uploader) schedule() { j.isDue = true }

// retryNow is like schedule, and also ends all backoffs.
func (j *uploader) retryNow() {
	j.isDue, j.storeBackoff = true, backoff{}
	for _, u := range j.byName {
		u.until = time.Time{}
	}
}

// isIdle reports whether no upload is in progress, failing or waiting for its record.
func (j *uploader) isIdle() bool { return len(j.byName) == 0 }

// isActive reports whether an upload is running, or could start immediately.
func (j *uploader) isActive(now time.Time) bool {
	return j.running[jobUpload] > 0 || (j.isDue && !now.Before(j.storeBackoff.until))
}

// next returns the next upload, or nil. The upload ends when parent is canceled. The caller must hold
// mu.
func (j *uploader) next(parent context.Context, demand uploadDemand, now time.Time) *task {
	if !j.isLeader() {
		j.cancelAll()
		return nil
	}
	mayBeDue := j.isDue || demand.isUrgent
	if !mayBeDue || j.running[jobUpload] >= j.opts.Uploads || now.Before(j.storeBackoff.until) {
		return nil
	}
	demand.isCompactionStuck = len(j.host.Ledger().StuckCompactions()) > 0
	chosen := chooseUpload(j.describeWaiting(now), demand)
	if chosen == nil {
		j.isDue = false
		return nil
	}
	u := j.byName[chosen.name]
	if u == nil {
		u = &upload{segment: chosen.segment, name: chosen.name}
		j.byName[u.name] = u
	}
	ctx, cancel := context.WithCancel(parent)
	u.cancel = cancel
	return &task{jobUpload, func(context.Context) { j.runUpload(ctx, u) }}
}

// describeWaiting gathers the facts about the segments that have no object, and notes since when each
// has waited for a compaction.
func (j *uploader) describeWaiting(now time.Time) (waiting []uploadFacts) {
	for _, g := range j.host.Ledger().Untiered() {
		waiting = append(waiting, j.describe(g, now))
	}
	compactingSince := make(map[string]time.Time)
	for _, g := range j.host.Ledger().UntieredInMerges() {
		id := tlog.SegmentID(g.FirstSeq, g.LastSeq)
		since, isKnown := j.compactingSince[id]
		if !isKnown {
			since = now
		}
		compactingSince[id] = since
		f := j.describe(g, now)
		f.isCompacting, f.compactingFor = true, now.Sub(since)
		waiting = append(waiting, f)
	}
	j.compactingSince = compactingSince
	return waiting
}

func (j *uploader) describe(g manifest.Segment, now time.Time) uploadFacts {
	f := uploadFacts{
		segment:     g,
		name:        objstore.SegmentName(g.FirstSeq, g.LastSeq, g.Root),
		isOldEnough: j.host.Overdue(now, g.LastSeq, g.LastTime, j.opts.MinAge) >= 0,
	}
	if u := j.byName[f.name]; u != nil {
		f.isStarted = u.verified || u.cancel != nil
		f.isBackingOff, f.failures = now.Before(u.until), u.failures
	}
	return f
}

// cancelAll cancels the uploads in progress, as when leadership is lost. Verified uploads are
// kept, because their objects belong to recorded segments and are never swept.
func (j *uploader) cancelAll() {
	for _, u := range j.byName {
		if u.cancel != nil {
			u.cancel()
		}
	}
}

// discardAll is like cancelAll for a node that is fenced. It drops the verified uploads too, since the
// archive's owner will delete their objects.
func (j *uploader) discardAll() {
	j.cancelAll()
	maps.DeleteFunc(j.byName, func(_ string, u *upload) bool { return u.cancel == nil })
	j.updateVerified()
}

// runUpload makes one attempt to upload a segment and records the outcome.
func (j *uploader) runUpload(ctx context.Context, u *upload) {
	o, made, err := j.uploadFile(ctx, &u.segment)
	j.mu.Lock()
	defer j.mu.Unlock()
	ended := ctx.Err() != nil // this node lost leadership or is closing
	u.cancel()
	u.cancel = nil
	id := tlog.SegmentID(u.segment.FirstSeq, u.segment.LastSeq)
	switch {
	case j.fencedOwner != "": // another cluster now owns the archive and will delete the object
		delete(j.byName, u.name)
	case err == nil:
		u.object, u.verified = recordedObject(o), true
		j.storeBackoff, j.streak, u.failure = backoff{}, nil, failure{}
		j.updateVerified()
		j.metrics.uploads.Inc()
		j.metrics.uploadedBytes.Add(float64(o.Bytes))
		j.host.Logger.Info("segment uploaded and read back", "segment", id, "object", o.Name, "bytes", o.Bytes,
			"made", made)
		j.host.WakeRaftLoop()
	case errors.Is(err, ledger.ErrNoSegment): // compacted concurrently
		delete(j.byName, u.name)
	case ended:
	default:
		now := j.host.Now()
		d := u.recordFailure(now, err, j.rand.Float64())
		j.failureCount++
		j.metrics.errors[jobUpload].Inc()
		if errors.As(err, new(*vfs.CorruptError)) { // the file or object is corrupt, which is not a store failure
			if errors.Is(err, objstore.ErrMismatch) { // still corrupt after a re-upload, so back off longer
				d = objstore.Backoff{Base: time.Minute, Max: time.Hour}.Delay(u.failures, 0, j.rand.Float64())
				u.until = now.Add(d)
			}
			j.host.Logger.Error("cannot upload segment", "segment", id, "error", err, "retry_in", d)
			break
		}
		if j.streak.recordFailure(id, err) {
			d = max(d, j.storeBackoff.recordFailure(now, err, j.rand.Float64()))
		}
		j.host.Logger.Warn("upload failed; keeping segment locally and retrying", "segment", id, "error", err,
			"retry_in", d)
	}
	j.isDue = true
}

// dropRecorded drops uploads that the log has recorded or whose segments were compacted. On the leader,
// it returns the names of their verified objects.
func (j *uploader) dropRecorded() (objects []string) {
	hasDropped := false
	for name, u := range j.byName {
		if u.cancel != nil || j.host.Ledger().LacksObject(&u.segment) {
			continue
		}
		delete(j.byName, name)
		hasDropped = true
		if u.verified && j.isLeader() {
			objects = append(objects, u.object.Name)
		}
	}
	if hasDropped {
		j.updateVerified()
	}
	return objects
}

// updateVerified rebuilds the list of verified uploads for recordCommands.
func (j *uploader) updateVerified() {
	var list []*upload
	for _, u := range j.byName {
		if u.verified {
			list = append(list, u)
		}
	}
	slices.SortFunc(list, func(a, b *upload) int { return cmp.Compare(a.segment.FirstSeq, b.segment.FirstSeq) })
	j.verified.Store(&list)
}

// recordCommands returns the commands that record the verified uploads in the log. It is lock-free.
func (j *uploader) recordCommands() (commands []ledger.MaintenanceCommand) {
	list := j.verified.Load()
	if list == nil {
		return nil
	}
	for _, u := range *list {
		if j.host.Ledger().LacksObject(&u.segment) {
			commands = append(commands, ledger.TieredCommand(u.segment, u.object))
		}
	}
	return commands
}

// problem returns why uploads are failing, or the zero Report.
func (j *uploader) problem() condition.Report {
	failing := make(map[string]*failure)
	for name, u := range j.byName {
		if u.failures > 0 {
			failing[name] = &u.failure
		}
	}
	return summarizeFailures(failing)
}

// appendFailed appends to out the uploads whose last attempt failed.
func (j *uploader) appendFailed(out []nodeapi.Damage) []nodeapi.Damage {
	for _, u := range j.byName {
		if u.failures > 0 && !u.verified {
			out = append(out, nodeapi.Damage{Segment: tlog.SegmentID(u.segment.FirstSeq, u.segment.LastSeq), What: "upload",
				Problem: u.problem, Code: u.code})
		}
	}
	return out
}
