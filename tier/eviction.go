package tier

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// planEvictions orders the files that may be evicted to free this many bytes: the least read ones first, of equals the
// oldest. A file whose eviction failed is left out until its pause is over, and then comes last.
func (t *Daemon) planEvictions(placed []ledger.Placed, over uint64, now time.Time) {
	t.excessBytes = over
	failures := make(map[string]*failure) // without the files that may not be evicted any more
	for _, p := range t.evictable(placed) {
		e := t.placement(p, now)
		s := t.evictionFailures[e.id]
		if s != nil {
			failures[e.id], e.failures = s, s.failures
		}
		if t.host.Overdue(now, p.LastSeq, p.LastTime, t.opts.MinAge) >= 0 && (s == nil || !now.Before(s.until)) {
			t.evictions = append(t.evictions, e)
		}
	}
	t.evictionFailures = failures
	slices.SortFunc(t.evictions, func(a, b placement) int {
		return cmp.Or(cmp.Compare(a.failures, b.failures), cmp.Compare(a.reads, b.reads), cmp.Compare(a.firstSeq, b.firstSeq))
	})
}

// planRequestedEvictions checks who owns the archive, then lists every file that a request is to evict.
func (t *Daemon) planRequestedEvictions(ctx context.Context, r *request) {
	_, err := t.checkOwnerRetrying(ctx)
	if err == nil {
		t.survey(ctx)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	r.evictionsUnplanned = false
	switch {
	case !t.recordOwnerCheck(ctx, err), r.stage == stageEnded: // the request was abandoned
	case err != nil:
		r.err = errors.Join(r.err, &nodeapi.TierError{Problem: t.problems[jobCheckOwner].Message, Err: err})
	default:
		for _, p := range t.evictable(t.host.Ledger().Placed()) {
			if t.opts.Region != nil && t.verdictOn(p) != released {
				continue
			}
			e := t.placement(p, t.host.Now())
			if s := t.evictionFailures[e.id]; s != nil {
				e.failures = s.failures
			}
			r.evictions = append(r.evictions, e)
		}
		slices.SortStableFunc(r.evictions, func(a, b placement) int { return cmp.Compare(a.failures, b.failures) })
	}
}

// evictable returns the segments whose files may be evicted: each has an object that is not known to be damaged, and is not
// pinned.
func (t *Daemon) evictable(placed []ledger.Placed) (out []*ledger.Placed) {
	for i := range placed {
		if p := &placed[i]; t.mayEvict(p) {
			out = append(out, p)
		}
	}
	return out
}

func (t *Daemon) mayEvict(p *ledger.Placed) bool {
	return !p.Cold && p.Object.Exists() && !t.pinned(p) && !t.scrubber.HasDamagedObject(tlog.SegmentID(p.FirstSeq, p.LastSeq))
}

// pinned says whether a segment may contain keys with one of the pinned prefixes.
func (t *Daemon) pinned(p *ledger.Placed) bool {
	return p.MaxKey != nil && slices.ContainsFunc(t.opts.Pins, func(pin []byte) bool {
		return bytes.Compare(p.MaxKey, pin) >= 0 && (bytes.Compare(p.MinKey, pin) <= 0 || bytes.HasPrefix(p.MinKey, pin))
	})
}

// nextEviction returns the next eviction: one that a request is waiting for, or else one of the policy's.
func (t *Daemon) nextEviction(time.Time) *work {
	if t.running[jobEvict]+t.running[jobCheckOwner] > 0 {
		return nil
	}
	for _, r := range t.requests {
		if r.stage == stageEvict && r.evictionsUnplanned && !r.planningEvictions {
			r.planningEvictions = true
			return &work{jobCheckOwner, func(ctx context.Context) { t.planRequestedEvictions(ctx, r) }}
		}
		if r.stage == stageEvict && len(r.evictions) > 0 {
			p := r.evictions[0]
			r.evictions = r.evictions[1:]
			return &work{jobEvict, func(ctx context.Context) { t.evict(ctx, p, r) }}
		}
	}
	if len(t.evictions) == 0 || t.excessBytes == 0 {
		return nil
	}
	p := t.evictions[0]
	t.evictions = t.evictions[1:]
	return &work{jobEvict, func(ctx context.Context) { t.evict(ctx, p, nil) }}
}

// evict removes a segment's file, on behalf of a request unless that is nil. A failure delays only this file, unless it is
// the store that fails: every eviction asks the store first.
func (t *Daemon) evict(ctx context.Context, p placement, r *request) {
	done, ok := t.scrubber.lockEviction(p.id)
	if !ok {
		return
	}
	defer done()
	err := t.host.Ledger().Evict(ctx, p.id)
	t.mu.Lock()
	defer t.mu.Unlock()
	if errors.Is(err, ledger.ErrNoSegment) || errors.Is(err, ledger.ErrNoObject) { // merged meanwhile
		return
	}
	if ctx.Err() != nil && err != nil {
		return // the node is being closed
	}
	if err == nil {
		t.streaks[jobEvict], t.excessBytes = nil, t.excessBytes-min(t.excessBytes, p.bytes)
		delete(t.evictionFailures, p.id)
		t.heat.resetCold(p.firstSeq)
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
	d := s.failed(t.host.Now(), err, t.rand.Float64())
	t.metrics.errors[jobEvict].Inc()
	t.host.Logger.Warn("a segment's file cannot be given up; it is tried again", "segment", p.id, "error", err, "retry_in", d)
	if vfs.IsCorrupt(err) {
		t.scrubber.ObjectDamaged(err)
	}
	waited := r != nil && r.stage != stageEnded
	if waited && r.err == nil {
		r.err = &nodeapi.TierError{Problem: s.problem, Err: err}
	}
	if t.streaks[jobEvict].failed(p.id, err) {
		t.streaks[jobEvict], t.evictions = nil, nil
		if waited {
			r.evictions = nil
		}
	}
}
