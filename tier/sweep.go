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
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// sweepState is the progress of the sweep, which deletes unreferenced objects. deletion.go has its
// rules.
type sweepState struct {
	cursor     objstore.SweepCursor     // used only by the sweep job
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

func (t *Daemon) nextSweep(now time.Time) *task {
	isLeader := t.IsLeader()
	if !isLeader { // only the leader sweeps and reports sweep problems
		t.problems[jobSweep], t.sweep.records = condition.Report{}, nil
		t.sweep.holding, t.sweep.held = heldObjects{}, heldObjects{}
	}
	node := sweeperFacts{isStoreUsable: t.access.usable, isLeader: isLeader, knowsPublication: t.archive.known}
	isDue := t.running[jobSweep] == 0 && !now.Before(t.sweep.until)
	if !canSweep(node) || !isDue {
		return nil
	}
	return &task{jobSweep, t.sweepPage}
}

// sweepPage sweeps one page of the store's listing.
func (t *Daemon) sweepPage(ctx context.Context) {
	t.mu.Lock()
	nonce, cursor, size := t.rand.Uint64(), t.sweep.cursor, t.archive.published.size
	store := &checkedStore{Store: t.opts.Store, t: t, manifest: t.archive.published.manifest}
	t.mu.Unlock()
	found, err := objstore.Sweep(ctx, store, objstore.SweepOptions{Keep: t.isNeeded, Instead: t.compactedObject,
		Known: t.recordedFor, Uploading: t.Uploading, Published: size, Age: t.opts.DeleteAfter, Pages: 1, Now: t.host.Now,
		Held: t.isHeld, HeldManifest: t.isFormerOwners, Nonce: func() uint64 { return nonce }}, &cursor)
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
		// The node is stopping, so the error is not the store's.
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
		t.sweep.held, t.sweep.holding = t.sweep.holding, heldObjects{}
		t.forgetUnrecorded()
	case err != nil:
		t.recordResult(jobSweep, err)
		t.sweep.failedOnce = t.sweep.failedOnce || found.Failed > 0 // otherwise the retry leaves nothing out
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
	seenAt := t.noteRecorded(name).seenAt
	return t.host.Now().Sub(seenAt)
}

// noteRecorded returns the record of an object, and creates it on the first call. The caller must
// hold mu.
func (t *Daemon) noteRecorded(name string) *objectRecord {
	s := &t.sweep
	if s.records == nil {
		s.records = make(map[string]*objectRecord)
	}
	if s.records[name] == nil {
		s.records[name] = &objectRecord{seenAt: t.host.Now(), index: max(t.host.Status().Last, t.host.AppliedIndex())}
	}
	return s.records[name]
}

// isHeld applies isObjectHeld to an object that is due for deletion, and counts the objects that
// are held for members.
func (t *Daemon) isHeld(o objstore.Object) bool {
	replacement, lost := t.compactedObject(o.Key), t.host.AwaitedMembers()
	t.mu.Lock()
	defer t.mu.Unlock()
	st, now, record := t.host.Status(), t.host.Now(), new(objectRecord)
	if st.Role != raft.Leader || st.MembersPending { // the members are not known for certain
		return true
	}
	if replacement != "" {
		record = t.noteRecorded(replacement)
	}
	h := holdFor(st, record.index, lost)
	if len(h.lagging) > 0 {
		record.heldAt = now
	}
	if sum := &t.sweep.holding; !h.isEmpty() {
		*sum = heldObjects{sum.merged(h), sum.objects + 1, sum.bytes + o.Size}
	}
	return isObjectHeld(holdFacts{
		hasLaggingMember: len(h.lagging) > 0,
		sinceLagging:     now.Sub(record.heldAt),
		hasLostMember:    len(h.lost) > 0,
		isFormerOwners:   t.isFormerOwners(o),
	}, t.opts.DeleteAfter)
}

// isFormerOwners reports whether an object predates a takeover whose former owner may still need
// it.
func (t *Daemon) isFormerOwners(o objstore.Object) bool {
	return t.host.Ownership != nil && t.host.Ownership.Keeps(o.Modified)
}

// forgetUnrecorded drops the records of objects that are no longer recorded. The caller must hold
// mu.
func (t *Daemon) forgetUnrecorded() {
	if len(t.sweep.records) == 0 {
		return
	}
	recorded := make(map[string]bool)
	for _, r := range t.host.Ledger().Objects() {
		recorded[r.Object.Name] = true
	}
	maps.DeleteFunc(t.sweep.records, func(name string, _ *objectRecord) bool { return !recorded[name] })
}

// isNeeded applies isObjectNeeded to an object. It reports true if this node cannot tell.
func (t *Daemon) isNeeded(name string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p, err := objstore.ParseSegmentName(name)
	if err != nil {
		return true
	}
	if !t.IsLeader() || !t.archive.known { // either can change during a page
		return true
	}
	published := &t.archive.published
	span := manifest.Range{FirstSeq: p.FirstSeq, LastSeq: p.LastSeq}
	f := objectFacts{
		isPublished:          published.objects[name],
		isUploading:          t.uploads[p.First()] != nil,
		endsAfterPublication: span.LastSeq >= published.size,
	}
	if now, ok := t.host.Ledger().SegmentContaining(span); ok {
		f.isInRecordedSegment = true
		f.isRecorded = now.Object.Name == name
		f.isReplacementPublished = published.objects[now.Object.Name]
	} else if !f.endsAfterPublication { // the search reads every segment's record
		f.crossesRecorded = t.crossesRecorded(span)
	}
	return isObjectNeeded(f)
}

// crossesRecorded reports whether a range of seqs starts or ends inside a recorded segment.
func (t *Daemon) crossesRecorded(span manifest.Range) bool {
	return slices.ContainsFunc(t.host.Ledger().Recorded(), func(r manifest.Recorded) bool {
		return (r.FirstSeq < span.FirstSeq && span.FirstSeq <= r.LastSeq) || (r.FirstSeq <= span.LastSeq && span.LastSeq < r.LastSeq)
	})
}

// compactedObject returns the object name of the compaction that absorbed a segment, or "". The
// segment may still be in use: lagging members read it until they switch to that object, and
// earlier scans read it until they finish.
func (t *Daemon) compactedObject(name string) string {
	p, err := objstore.ParseSegmentName(name)
	if err != nil {
		return ""
	}
	now, ok := t.host.Ledger().SegmentContaining(manifest.Range{FirstSeq: p.FirstSeq, LastSeq: p.LastSeq})
	if !ok || (now.FirstSeq == p.FirstSeq && now.LastSeq == p.LastSeq) {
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
	if t.gaps.uploading == name {
		return true
	}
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
	if err != nil {
		return err
	}
	if now.Manifest != p.manifest {
		return fmt.Errorf("%w: the published manifest is %q", errOtherPublication, now.Manifest)
	}
	return nil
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
