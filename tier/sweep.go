package tier

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A sweeper deletes unreferenced objects. deletion.go has its rules.
//
// objstore.Sweep calls recordedFor, isHeld, isNeeded, compactedObject and isUploading without mu held.
type sweeper struct {
	*env
	owner   *ownerChecker
	disk    *diskGauge
	uploads *uploader
	refills *refiller
	archive *publisher

	cursor     objstore.SweepCursor     // the position in the store's listing
	failedOnce bool                     // an error occurred during the current sweep
	records    map[string]*objectRecord // by object name
	// the objects held so far in the current sweep, and in the last complete one
	holding, held heldObjects
	backoff
}

// objectRecord is a leader's knowledge of the log entry that records an object.
type objectRecord struct {
	seenAt time.Time // when this leader first saw the object recorded
	index  uint64    // the end of the log at that time
	heldAt time.Time // when a member was last found to lack that index
}

// sweepsPerDeleteAfter is the number of sweeps per Options.DeleteAfter.
const sweepsPerDeleteAfter = 4

// endBackoff makes the next page due immediately.
func (j *sweeper) endBackoff() { j.backoff = backoff{} }

// next returns the sweep of a page if one is due.
func (j *sweeper) next(now time.Time) *task {
	isLeader := j.isLeader()
	if !isLeader { // only the leader sweeps and reports sweep problems
		j.problems[jobSweep], j.records = condition.Report{}, nil
		j.holding, j.held = heldObjects{}, heldObjects{}
	}
	node := sweeperFacts{isStoreUsable: j.access.usable, isLeader: isLeader, knowsPublication: j.archive.known}
	isDue := j.running[jobSweep] == 0 && !now.Before(j.until)
	if !canSweep(node) || !isDue {
		return nil
	}
	return &task{jobSweep, j.sweepPage}
}

// sweepPage sweeps one page of the store's listing.
func (j *sweeper) sweepPage(ctx context.Context) {
	j.mu.Lock()
	nonce, cursor, size := j.rand.Uint64(), j.cursor, j.archive.published.size
	store := &checkedStore{Store: j.opts.Store, owner: j.owner, manifest: j.archive.published.manifest}
	j.mu.Unlock()
	found, err := objstore.Sweep(ctx, store, objstore.SweepOptions{Keep: j.isNeeded, Instead: j.compactedObject,
		Known: j.recordedFor, Uploading: j.isUploading, Published: size, Age: j.opts.DeleteAfter, Pages: 1, Now: j.host.Now,
		Held: j.isHeld, HeldManifest: j.isFormerOwners, Nonce: func() uint64 { return nonce }}, &cursor)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.cursor = cursor
	j.metrics.swept.Add(float64(found.Deleted + found.Aborted))
	if found.Deleted+found.Aborted > 0 {
		j.host.Logger.Info("deleted unreferenced objects and uploads", "objects", found.Deleted, "bytes", found.Bytes,
			"uploads", found.Aborted)
	}
	now := j.host.Now()
	switch {
	case ctx.Err() != nil:
		// The node is stopping, so the error is not the store's.
	case isForeign(err):
		if j.access.usable {
			j.owner.fence(jobSweep, err)
		}
	case errors.Is(err, errOtherPublication):
		j.archive.forgetPublished()
		j.archive.schedule()
	case found.Done:
		if err != nil || !j.failedOnce {
			j.recordResult(jobSweep, err)
		}
		j.failedOnce, j.backoff = false, backoff{until: now.Add(j.opts.DeleteAfter / sweepsPerDeleteAfter)}
		j.held, j.holding = j.holding, heldObjects{}
		j.forgetUnrecorded()
	case err != nil:
		j.recordResult(jobSweep, err)
		j.failedOnce = j.failedOnce || found.Failed > 0 // otherwise the retry leaves nothing out
		d := j.recordFailure(now, err, j.rand.Float64())
		j.host.Logger.Warn("failed to delete some unreferenced objects; will retry", "objects", found.Failed,
			"error", err, "retry_in", d)
	default:
		j.backoff = backoff{}
	}
}

// recordedFor returns how long this node has known an object to be recorded.
func (j *sweeper) recordedFor(name string) time.Duration {
	j.mu.Lock()
	defer j.mu.Unlock()
	seenAt := j.noteRecorded(name).seenAt
	return j.host.Now().Sub(seenAt)
}

// noteRecorded returns the record of an object, and creates it on the first call.
func (j *sweeper) noteRecorded(name string) *objectRecord {
	if j.records == nil {
		j.records = make(map[string]*objectRecord)
	}
	if j.records[name] == nil {
		j.records[name] = &objectRecord{seenAt: j.host.Now(), index: max(j.host.Status().Last, j.host.AppliedIndex())}
	}
	return j.records[name]
}

// isHeld applies isObjectHeld to an object that is due for deletion, and counts the objects that
// are held for members.
func (j *sweeper) isHeld(o objstore.Object) bool {
	replacement, stalled, lost := j.compactedObject(o.Key), j.host.StalledMembers(), j.host.AwaitedMembers()
	j.mu.Lock()
	defer j.mu.Unlock()
	st, now, record := j.host.Status(), j.host.Now(), new(objectRecord)
	if st.Role != raft.Leader || st.MembersPending { // the members are not known for certain
		return true
	}
	if replacement != "" {
		record = j.noteRecorded(replacement)
	}
	if j.disk.sharesDisk {
		// The members may be stalled for lack of the space that only this sweep can free.
		stalled = nil
	}
	h := holdFor(st, record.index, stalled, lost)
	if len(h.lagging) > 0 {
		record.heldAt = now
	}
	if sum := &j.holding; !h.isEmpty() {
		*sum = heldObjects{sum.merged(h), sum.objects + 1, sum.bytes + o.Size}
	}
	return isObjectHeld(holdFacts{
		hasLaggingMember: len(h.lagging) > 0,
		sinceLagging:     now.Sub(record.heldAt),
		hasLostMember:    len(h.lost) > 0,
		isFormerOwners:   j.isFormerOwners(o),
	}, j.opts.DeleteAfter)
}

// forgetUnrecorded drops the records of objects that are no longer recorded.
func (j *sweeper) forgetUnrecorded() {
	if len(j.records) == 0 {
		return
	}
	recorded := make(map[string]bool)
	for _, r := range j.host.Ledger().Objects() {
		recorded[r.Object.Name] = true
	}
	maps.DeleteFunc(j.records, func(name string, _ *objectRecord) bool { return !recorded[name] })
}

// isNeeded applies isObjectNeeded to an object. It reports true if this node cannot tell.
func (j *sweeper) isNeeded(name string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	p, err := objstore.ParseSegmentName(name)
	if err != nil {
		return true
	}
	if !j.isLeader() || !j.archive.known { // either can change during a page
		return true
	}
	published := &j.archive.published
	span := manifest.Range{FirstSeq: p.FirstSeq, LastSeq: p.LastSeq}
	f := objectFacts{
		isPublished:          published.objects[name],
		isUploading:          j.uploads.byName[p.First()] != nil,
		endsAfterPublication: span.LastSeq >= published.size,
	}
	if now, ok := j.host.Ledger().SegmentContaining(span); ok {
		f.isInRecordedSegment = true
		f.isRecorded = now.Object.Name == name
		f.isReplacementPublished = published.objects[now.Object.Name]
	} else if !f.endsAfterPublication { // the search reads every segment's record
		f.crossesRecorded = j.crossesRecorded(span)
	}
	return isObjectNeeded(f)
}

// crossesRecorded reports whether a range of seqs starts or ends inside a recorded segment.
func (j *sweeper) crossesRecorded(span manifest.Range) bool {
	return slices.ContainsFunc(j.host.Ledger().Recorded(), func(r manifest.Recorded) bool {
		return (r.FirstSeq < span.FirstSeq && span.FirstSeq <= r.LastSeq) || (r.FirstSeq <= span.LastSeq && span.LastSeq < r.LastSeq)
	})
}

// compactedObject returns the object name of the compaction that absorbed a segment, or "". The
// segment may still be in use: lagging members read it until they switch to that object, and
// earlier scans read it until they finish.
func (j *sweeper) compactedObject(name string) string {
	p, err := objstore.ParseSegmentName(name)
	if err != nil {
		return ""
	}
	now, ok := j.host.Ledger().SegmentContaining(manifest.Range{FirstSeq: p.FirstSeq, LastSeq: p.LastSeq})
	if !ok || (now.FirstSeq == p.FirstSeq && now.LastSeq == p.LastSeq) {
		return ""
	}
	return now.Object.Name
}

// Uploading reports whether this node is uploading an object. It is safe for concurrent use.
func (t *Daemon) Uploading(name string) bool { return t.sweep.isUploading(name) }

func (j *sweeper) isUploading(name string) bool {
	if j.scrubber.isUploading(name) {
		return true
	}
	p, err := objstore.ParseSegmentName(name)
	if err != nil {
		return false
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.refills.uploading == name {
		return true
	}
	u := j.uploads.byName[p.First()]
	return u != nil && u.cancel != nil
}
