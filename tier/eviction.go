package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

// An evictionBatch holds the evictions that one request waits for, and their outcome. env.mu guards it.
type evictionBatch struct {
	isUnplanned bool        // the evictions must be planned, after an ownership check
	isPlanning  bool        // that planning has started
	queue       []placement // the evictions that have not started, in order

	evicted      []string // segment IDs
	evictedBytes uint64
	err          error
}

// restart drops the planned evictions. If mustPlan is set, they are planned again.
func (b *evictionBatch) restart(mustPlan bool) {
	b.queue, b.isUnplanned, b.isPlanning = nil, mustPlan, false
}

// isPending reports whether some eviction has not started yet.
func (b *evictionBatch) isPending() bool { return b.isUnplanned || len(b.queue) > 0 }

// recordFailure records a failed eviction, unless one has failed before.
func (b *evictionBatch) recordFailure(problem string, err error) {
	switch {
	case b.err != nil: // A request reports only its first failure.
	case vfs.IsNoSpace(err):
		b.err = &nodeapi.Unavailable{Reason: nodeapi.DiskFull,
			Detail: fmt.Sprintf("this node's disk has no space for the writes of an eviction; free some space: %v", err)}
	default:
		b.err = &nodeapi.TierError{Problem: problem, Err: err}
	}
}

// nextEviction returns the next eviction, preferring those that a request is waiting for.
func (j *placer) nextEviction(batches []*evictionBatch) *task {
	if j.running[jobEvict]+j.running[jobCheckOwner] > 0 {
		return nil
	}
	for _, b := range batches {
		if b.isUnplanned && !b.isPlanning {
			b.isPlanning = true
			return &task{jobCheckOwner, func(ctx context.Context) { j.planBatch(ctx, b) }}
		}
		if len(b.queue) > 0 {
			p := b.queue[0]
			b.queue = b.queue[1:]
			return &task{jobEvict, func(ctx context.Context) { j.evictFile(ctx, p, b) }}
		}
	}
	if len(j.evictions) == 0 || j.excessBytes == 0 {
		return nil
	}
	p := j.evictions[0]
	j.evictions = j.evictions[1:]
	return &task{jobEvict, func(ctx context.Context) { j.evictFile(ctx, p, nil) }}
}

// planBatch checks archive ownership and then lists all files that a request should evict.
func (j *placer) planBatch(ctx context.Context, b *evictionBatch) {
	_, err := j.owner.checkRetrying(ctx)
	if err == nil {
		j.classifySegments(ctx)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	b.isUnplanned, b.isPlanning = !j.access.usable, false // another task may have fenced this node
	if !j.owner.recordCheck(ctx.Err() != nil, err) {
		return
	}
	if err != nil {
		b.err = errors.Join(b.err, &nodeapi.TierError{Problem: j.problems[jobCheckOwner].Message, Err: err})
		return
	}
	now := j.host.Now()
	for _, p := range j.host.Ledger().Placements() {
		g := j.describe(&p, now)
		isAllowedByRule := j.opts.Region == nil || g.verdict == released
		if g.isEvictable && isAllowedByRule {
			b.queue = append(b.queue, g.placement)
		}
	}
	slices.SortStableFunc(b.queue, func(a, b placement) int { return cmp.Compare(a.failures, b.failures) })
}

// evictFile removes a segment's file. b is the batch that includes the eviction, or nil. A failure
// normally delays only this file. A store failure delays all evictions, because each one checks the
// store first.
func (j *placer) evictFile(ctx context.Context, p placement, b *evictionBatch) {
	done, ok := j.scrubber.lockEviction(p.id)
	if !ok {
		return
	}
	defer done()
	err := j.withLogSpace(func() error { return j.host.Ledger().Evict(ctx, p.id) })
	j.mu.Lock()
	defer j.mu.Unlock()
	if errors.Is(err, ledger.ErrNoSegment) || errors.Is(err, ledger.ErrNoObject) { // compacted concurrently
		return
	}
	if ctx.Err() != nil && err != nil {
		return // the node is closing
	}
	if err == nil {
		j.evictionStreak, j.excessBytes = nil, subClamped(j.excessBytes, p.bytes)
		delete(j.evictionFailures, p.id)
		j.heat.resetCold(p.firstSeq)
		j.nextEarlyRound = time.Time{}
		if b != nil {
			b.evicted = append(b.evicted, p.id)
			b.evictedBytes += p.bytes
		}
		return
	}
	s := j.evictionFailures[p.id]
	if s == nil {
		s = &failure{}
		j.evictionFailures[p.id] = s
	}
	d := s.recordFailure(j.host.Now(), err, j.rand.Float64())
	j.metrics.errors[jobEvict].Inc()
	j.host.Logger.Warn("failed to evict segment file; will retry", "segment", p.id, "error", err, "retry_in", d)
	if vfs.IsCorrupt(err) {
		j.scrubber.ReportCorruptObject(err)
	}
	if b != nil {
		b.recordFailure(s.problem, err)
	}
	if j.evictionStreak.recordFailure(p.id, err) {
		j.evictionStreak, j.evictions = nil, nil
		if b != nil {
			b.queue = nil
		}
	}
}

// evictionProblem returns why evictions are failing, or the zero Report.
func (j *placer) evictionProblem() condition.Report { return summarizeFailures(j.evictionFailures) }
