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

// An upload takes these steps, each only after the one before has succeeded:
//
//	1. the file is read whole, against its checksums and the root
//	2. it is put, if absent, under its SHA-256
//	3. the object is read back whole
//	4. the log is asked to record it, until it has
//	5. every member may evict its file (eviction.go)
//
// After a crash the next leader begins with the first step, and finds the object in its place.

// upload is the upload of one segment. Daemon.mu guards its fields, except segment and name, which never change, and object,
// which does not change once it is verified.
type upload struct {
	segment  manifest.Segment
	name     string // of the object, unless another file of the segment already has it
	object   manifest.Object
	cancel   context.CancelFunc // nil unless it is under way
	verified bool               // the object was read back, and is to be recorded
	failure
}

// isDue says whether a segment is old enough to be uploaded, or a request is waiting for it.
func (t *Daemon) isDue(g *manifest.Segment, now time.Time) bool {
	return t.host.Overdue(now, g.LastSeq, g.LastTime, t.opts.MinAge) >= 0 || g.LastSeq < t.requestedThrough()
}

// nextUpload returns the upload that has failed the least, so that one that always fails delays no other.
func (t *Daemon) nextUpload(now time.Time) *work {
	if !t.Leads() {
		t.cancelUploads()
		return nil
	}
	if !t.uploadsDue || t.running[jobUpload] >= t.opts.Uploads || now.Before(t.uploadBackoff.until) {
		return nil
	}
	var next *upload // the first of those that have failed the least
	for _, g := range append(t.host.Ledger().Untiered(), t.overdueMerges(now)...) {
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
	return &work{jobUpload, func(context.Context) { t.upload(ctx, next) }}
}

// mergeWait is how long a segment that is about to be merged gets no object of its own. A merge may wait for long, because
// one of its inputs cannot be read; the other inputs are uploaded then.
const mergeWait = time.Hour

// overdueMerges returns the segments that have waited for their merge for mergeWait or longer, since this node first saw them
// waiting.
func (t *Daemon) overdueMerges(now time.Time) (late []manifest.Segment) {
	merging := make(map[string]time.Time)
	for _, g := range t.host.Ledger().UntieredInMerges() {
		id := tlog.SegmentID(g.FirstSeq, g.LastSeq)
		since, known := t.mergingSince[id]
		if !known {
			since = now
		}
		merging[id] = since
		if now.Sub(since) >= mergeWait {
			late = append(late, g)
		}
	}
	t.mergingSince = merging
	return late
}

// cancelUploads cancels the uploads under way, because another node leads now. Verified uploads stay: their objects are those
// of recorded segments, which no sweep deletes.
func (t *Daemon) cancelUploads() {
	for _, u := range t.uploads {
		if u.cancel != nil {
			u.cancel()
		}
	}
}

// upload tries to upload a segment, and records the outcome.
func (t *Daemon) upload(ctx context.Context, u *upload) {
	o, made, err := t.uploadFile(ctx, &u.segment)
	t.mu.Lock()
	defer t.mu.Unlock()
	ended := ctx.Err() != nil // this node no longer leads, or is being closed
	u.cancel()
	u.cancel = nil
	id := tlog.SegmentID(u.segment.FirstSeq, u.segment.LastSeq)
	var corrupt *vfs.CorruptError
	switch {
	case t.fencedOwner != "": // the archive is another cluster's now, which deletes the object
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
	case errors.Is(err, ledger.ErrNoSegment): // merged meanwhile
		delete(t.uploads, u.name)
	case ended:
	default:
		now := t.host.Now()
		d := u.failed(now, err, t.rand.Float64())
		t.uploadFailures++
		t.metrics.errors[jobUpload].Inc()
		if errors.As(err, &corrupt) { // the file or the object is damaged, so this is no failure of the store
			if errors.Is(err, objstore.ErrMismatch) { // the object was put again and is wrong again: longer pauses
				d = objstore.Backoff{Base: time.Minute, Max: time.Hour}.Delay(u.failures, 0, t.rand.Float64())
				u.until = now.Add(d)
			}
			t.host.Logger.Error("a segment cannot be uploaded", "segment", id, "error", err, "retry_in", d)
			break
		}
		if t.streaks[jobUpload].failed(id, err) {
			d = max(d, t.uploadBackoff.failed(now, err, t.rand.Float64()))
		}
		t.host.Logger.Warn("an upload failed; the segment stays here, and it is tried again", "segment", id, "error", err,
			"retry_in", d)
	}
	t.uploadsDue = true
}

// dropRecordedUploads drops the uploads that the log has recorded, and those of segments that were merged. The caller holds
// mu.
func (t *Daemon) dropRecordedUploads() {
	forgotten := false
	for name, u := range t.uploads {
		if u.cancel == nil && !t.host.Ledger().LacksObject(&u.segment) {
			delete(t.uploads, name)
			forgotten = true
			if u.verified && t.Leads() {
				t.sweep.noteRecorded(u.object.Name, t.host.Now())
			}
		}
	}
	if forgotten {
		t.updateVerified()
	}
}

// updateVerified renews the list of verified uploads that Wants reads. The caller holds mu.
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

// Wants returns the objects that the log is to record. The raft loop of a leader calls it. The daemon may be nil.
func (t *Daemon) Wants() (wants []ledger.Want) {
	if t == nil {
		return nil
	}
	list := t.verified.Load()
	if list == nil {
		return nil
	}
	for _, u := range *list {
		if t.host.Ledger().LacksObject(&u.segment) {
			wants = append(wants, ledger.TieredWant(u.segment, u.object))
		}
	}
	return wants
}
