package tier

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// recoveryTimeout limits one request for the uploads that a full disk needs. Another request follows.
const recoveryTimeout = time.Minute

// planEvictions chooses files to evict. over is the number of bytes to free. Files are ordered
// least read first, and then oldest first. A file whose eviction failed is skipped during its
// backoff and then ordered last. Files that are held are left for a later round.
func (t *Daemon) planEvictions(placed []ledger.Placed, over uint64, minAge time.Duration, now time.Time) {
	t.excessBytes = over
	failures := make(map[string]*failure) // drops files that are no longer evictable
	for _, p := range t.evictableSegments(placed) {
		e := t.newPlacement(p, now)
		s := t.evictionFailures[e.id]
		if s != nil {
			failures[e.id], e.failures = s, s.failures
		}
		isOldEnough := minAge == 0 || t.host.Overdue(now, p.LastSeq, p.LastTime, minAge) >= 0
		isBackingOff := s != nil && now.Before(s.until)
		if isOldEnough && !isBackingOff && !p.IsHeld {
			t.evictions = append(t.evictions, e)
		}
	}
	t.evictionFailures = failures
	// An eviction writes a metadata tail before it frees anything. If the tail of a large file would
	// cut into the reserve, smaller files must make space for it first.
	spare := t.host.FreeBytes()
	slices.SortFunc(t.evictions, func(a, b placement) int {
		return cmp.Or(cmp.Compare(a.failures, b.failures), cmp.Compare(max(a.tailBytes, spare), max(b.tailBytes, spare)),
			cmp.Compare(a.reads, b.reads), cmp.Compare(a.firstSeq, b.firstSeq))
	})
}

// planRecovery plans a round on a full disk, which lacks missing bytes. It evicts files of any age. If
// too few have an object, it asks the leader to upload the others.
func (t *Daemon) planRecovery(placed []ledger.Placed, missing uint64, now time.Time) {
	spare := uint64(t.opts.thresholds.Value("tier.spareBytes", spareBytes))
	t.planEvictions(placed, missing+spare, 0, now)
	for _, e := range t.evictions {
		missing = subClamped(missing, e.bytes)
	}
	canUpload := !t.sharesDisk && slices.ContainsFunc(placed, func(p ledger.Placed) bool { return !p.Object.Exists() && !t.isPinned(&p) })
	if missing > 0 && canUpload && len(t.requests) == 0 {
		r := t.newRequest(false)
		r.deadline = now.Add(recoveryTimeout)
		t.requests = append(t.requests, r)
	}
}

// planRequestedEvictions checks archive ownership and then lists all files that r should evict.
func (t *Daemon) planRequestedEvictions(ctx context.Context, r *request) {
	_, err := t.checkOwnerRetrying(ctx)
	if err == nil {
		t.classifySegments(ctx)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	r.evictionsUnplanned, r.planningEvictions = !t.access.usable, false // another task may have fenced this node
	switch {
	case !t.recordOwnerCheck(ctx, err), r.stage == stageEnded: // the request was abandoned
	case err != nil:
		r.err = errors.Join(r.err, &nodeapi.TierError{Problem: t.problems[jobCheckOwner].Message, Err: err})
	default:
		for _, p := range t.evictableSegments(t.host.Ledger().Placements()) {
			if t.opts.Region != nil && t.verdictOn(p) != released {
				continue
			}
			e := t.newPlacement(p, t.host.Now())
			if s := t.evictionFailures[e.id]; s != nil {
				e.failures = s.failures
			}
			r.evictions = append(r.evictions, e)
		}
		slices.SortStableFunc(r.evictions, func(a, b placement) int { return cmp.Compare(a.failures, b.failures) })
	}
}

// evictableSegments returns the local segments that are unpinned and have an object. It omits
// segments whose object is known to be corrupt, or could be swept by another cluster.
func (t *Daemon) evictableSegments(placed []ledger.Placed) (out []*ledger.Placed) {
	for i := range placed {
		if p := &placed[i]; t.canEvict(p) {
			out = append(out, p)
		}
	}
	return out
}

func (t *Daemon) canEvict(p *ledger.Placed) bool {
	return !p.Cold && p.Object.Exists() && !t.hasGap(p.Object) && !t.isPinned(p) &&
		!t.scrubber.HasCorruptObject(tlog.SegmentID(p.FirstSeq, p.LastSeq))
}

// isPinned reports whether a segment may contain keys with a pinned prefix.
func (t *Daemon) isPinned(p *ledger.Placed) bool {
	return p.MaxKey != nil && slices.ContainsFunc(t.opts.Pins, func(pin []byte) bool {
		return bytes.Compare(p.MaxKey, pin) >= 0 && (bytes.Compare(p.MinKey, pin) <= 0 || bytes.HasPrefix(p.MinKey, pin))
	})
}

// nextEviction returns the next eviction, preferring those that a request is waiting for.
func (t *Daemon) nextEviction(time.Time) *task {
	if t.running[jobEvict]+t.running[jobCheckOwner] > 0 {
		return nil
	}
	for _, r := range t.requests {
		if r.stage == stageEvict && r.evictionsUnplanned && !r.planningEvictions {
			r.planningEvictions = true
			return &task{jobCheckOwner, func(ctx context.Context) { t.planRequestedEvictions(ctx, r) }}
		}
		if r.stage == stageEvict && len(r.evictions) > 0 {
			p := r.evictions[0]
			r.evictions = r.evictions[1:]
			return &task{jobEvict, func(ctx context.Context) { t.evictFile(ctx, p, r) }}
		}
	}
	if len(t.evictions) == 0 || t.excessBytes == 0 {
		return nil
	}
	p := t.evictions[0]
	t.evictions = t.evictions[1:]
	return &task{jobEvict, func(ctx context.Context) { t.evictFile(ctx, p, nil) }}
}

// withLogSpace calls write, and calls it again with the space of the log's preallocated files if the
// disk is full. An eviction writes the manifest and a metadata tail before it frees anything.
func (t *Daemon) withLogSpace(write func() error) error {
	err := write()
	if vfs.IsNoSpace(err) && t.host.ReleaseSpace() {
		return write()
	}
	return err
}

// evictFile removes a segment's file. r is the request that asked for the eviction, or nil. A
// failure normally delays only this file. A store failure delays all evictions, because each one
// checks the store first.
func (t *Daemon) evictFile(ctx context.Context, p placement, r *request) {
	done, ok := t.scrubber.lockEviction(p.id)
	if !ok {
		return
	}
	defer done()
	err := t.withLogSpace(func() error { return t.host.Ledger().Evict(ctx, p.id) })
	t.mu.Lock()
	defer t.mu.Unlock()
	if errors.Is(err, ledger.ErrNoSegment) || errors.Is(err, ledger.ErrNoObject) { // compacted concurrently
		return
	}
	if ctx.Err() != nil && err != nil {
		return // the node is closing
	}
	if err == nil {
		t.streaks[jobEvict], t.excessBytes = nil, t.excessBytes-min(t.excessBytes, p.bytes)
		delete(t.evictionFailures, p.id)
		t.heat.resetCold(p.firstSeq)
		t.nextEarlyRound = time.Time{}
		if r != nil && r.stage != stageEnded {
			r.result.Evicted = append(r.result.Evicted, p.id)
			r.result.EvictedBytes += p.bytes
		}
		return
	}
	s := t.evictionFailures[p.id]
	if s == nil {
		s = &failure{}
		t.evictionFailures[p.id] = s
	}
	d := s.recordFailure(t.host.Now(), err, t.rand.Float64())
	t.metrics.errors[jobEvict].Inc()
	t.host.Logger.Warn("failed to evict segment file; will retry", "segment", p.id, "error", err, "retry_in", d)
	if vfs.IsCorrupt(err) {
		t.scrubber.ReportCorruptObject(err)
	}
	waited := r != nil && r.stage != stageEnded
	switch {
	case !waited || r.err != nil: // A request reports only its first failure.
	case vfs.IsNoSpace(err):
		r.err = &nodeapi.Unavailable{Reason: nodeapi.DiskFull,
			Detail: fmt.Sprintf("this node's disk has no space for the writes of an eviction; free some space: %v", err)}
	default:
		r.err = &nodeapi.TierError{Problem: s.problem, Err: err}
	}
	if t.streaks[jobEvict].recordFailure(p.id, err) {
		t.streaks[jobEvict], t.evictions = nil, nil
		if waited {
			r.evictions = nil
		}
	}
}
