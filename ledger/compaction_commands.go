package ledger

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// A compactionPlanner decides which compactions a leader proposes. It is safe for concurrent use.
type compactionPlanner struct {
	opts *Options
	pace compactionPace

	space         atomic.Uint64 // see SetCompactionLimit
	isQuorumStuck atomic.Bool

	mu sync.Mutex // guards the fields below
	// postponed holds the abandoned compactions, and the time until which each is not planned again.
	postponed map[manifest.Range]time.Time
	// The last plan and its inputs are cached, because a plan is requested more often than the
	// inputs change.
	state      *manifest.State
	partition  *partition
	lastLimits compactionLimits
	ranges     []manifest.Range
}

// retryAbandonedAfter is how long the inputs of an abandoned compaction are left alone.
const retryAbandonedAfter = 10 * time.Minute

// SetCompactionLimit sets the disk space that the pending compactions may need together, which is the
// smallest DiskUsage.CompactionBytes of the voters. By default there is no limit. isQuorumStuck
// indicates that too many other voters have StuckCompactions for an output to be recorded.
func (l *Ledger) SetCompactionLimit(bytes uint64, isQuorumStuck bool) {
	l.planner.space.Store(bytes)
	l.planner.isQuorumStuck.Store(isQuorumStuck)
}

// planDue returns the compactions that are due under the current write load.
func (c *compactionPlanner) planDue(p *partition, state *manifest.State) []manifest.Range {
	now, limits := c.opts.Now(), c.limits(false)
	if c.pace.shouldDefer(now) {
		limits.FanIn = min(busyFanIn*limits.FanIn, limits.MaxFanIn)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for span, until := range c.postponed {
		if !now.Before(until) {
			delete(c.postponed, span)
			c.state = nil // invalidates the plan
		}
	}
	if c.state == state && c.partition == p && c.lastLimits == limits {
		return c.ranges
	}
	c.state, c.partition, c.lastLimits = state, p, limits
	parts := p.planSegments(state)
	for span := range c.postponed {
		excludeUnlessOversized(parts, span, limits)
	}
	planned := planCompaction(parts, limits, manifest.MaxMerges-len(p.compactions))
	c.ranges = keepAffordable(parts, p.compactions, planned, limits)
	return c.ranges
}

// postpone keeps a compaction that is about to be abandoned from being planned again immediately.
func (c *compactionPlanner) postpone(span manifest.Range) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.postponed == nil {
		c.postponed = make(map[manifest.Range]time.Time)
	}
	c.postponed[span] = c.opts.Now().Add(retryAbandonedAfter)
}

// planRemaining returns the compactions that remain regardless of write load. If all is set, it
// plans a full compaction.
func (c *compactionPlanner) planRemaining(p *partition, state *manifest.State, all bool) []manifest.Range {
	plan := planCompaction
	if all {
		plan = planFullCompaction
	}
	parts, limits := p.planSegments(state), c.limits(all)
	planned := plan(parts, limits, manifest.MaxMerges-len(p.compactions))
	return keepAffordable(parts, p.compactions, planned, limits)
}

// limits returns the limits of a plan. Only a full compaction, which an operator requests, may take all
// the space. Any other leaves half of it to its inputs and to the recent segments.
func (c *compactionPlanner) limits(isFull bool) compactionLimits {
	fanIn := c.opts.CompactFanIn
	if fanIn < 0 {
		fanIn = DefaultFanIn // for MergesLeft
	}
	fanIn = max(fanIn, 2)
	maxBytes := c.opts.CompactMaxBytes
	if c.opts.MaxObjectBytes != nil {
		maxBytes = min(maxBytes, c.opts.MaxObjectBytes()/5*4) // The output may compress less well than the inputs.
	}
	space := c.space.Load()
	if !isFull {
		space /= 2
	}
	return compactionLimits{FanIn: fanIn, MaxFanIn: MaxFanIn, MaxBytes: uint64(maxBytes), MaxEntries: sstable.MaxEntries,
		Space: max(space, 1)}
}

// DueMerges returns the compaction commands to propose, most useful first. Under heavy write load a
// compaction needs four times CompactFanIn segments, so that each entry is rewritten fewer times.
// Smaller compactions are deferred until the load drops.
func (l *Ledger) DueMerges() []MaintenanceCommand {
	if l.opts.CompactFanIn < 0 || l.rebuilding.Load() {
		return nil
	}
	return compactionCommands(l.planner.planDue(l.partition.Load(), l.peekView().state))
}

// MergesLeft returns the commands for compactions that are needed but not pending. It normally uses
// the regular plan. If all is set, it uses a plan that leaves as few segments as the limits allow.
func (l *Ledger) MergesLeft(all bool) []MaintenanceCommand {
	return compactionCommands(l.planner.planRemaining(l.partition.Load(), l.peekView().state, all))
}

// compactionCommands returns one compaction command per range. It encodes new commands on every
// call, because the log takes ownership of proposed data.
func compactionCommands(ranges []manifest.Range) (out []MaintenanceCommand) {
	for _, r := range ranges {
		out = append(out, MaintenanceCommand{Key: MaintenanceKey{Kind: command.KindMerge, First: r.FirstSeq, Last: r.LastSeq},
			Data: command.EncodeMerge(r)})
	}
	return out
}

// MergesDone reports whether every compaction that the log has decided is recorded and installed
// locally.
func (l *Ledger) MergesDone() bool {
	p, v := l.partition.Load(), l.peekView()
	if len(p.compactions) > 0 {
		return false
	}
	segments := v.state.Segments
	for _, r := range p.recorded {
		for len(segments) > 0 && segments[0].LastSeq < r.FirstSeq {
			segments = segments[1:]
		}
		if len(segments) > 0 && segments[0].LastSeq < r.LastSeq {
			return false
		}
	}
	return true
}

// WaitMerges waits until MergesDone is true. It returns early with the context's error, ErrClosed,
// or a permanent compactor error.
func (l *Ledger) WaitMerges(ctx context.Context) error {
	return l.waitFor(ctx, l.compactor.worker, l.MergesDone)
}

// CompactError returns the error from the compactor's last step, or nil.
func (l *Ledger) CompactError() error {
	return l.compactor.lastError()
}

// SegmentsOf returns the IDs of the current segments that were compacted from segments in the list
// before. It also returns the number of input segments.
func (l *Ledger) SegmentsOf(before []SegmentInfo) (ids []string, inputs int) {
	v := l.peekView()
	for _, g := range v.state.Segments {
		n := 0
		for _, b := range before {
			if b.FirstSeq >= g.FirstSeq && b.LastSeq <= g.LastSeq {
				n++
			}
		}
		if n > 1 {
			ids, inputs = append(ids, tlog.SegmentID(g.FirstSeq, g.LastSeq)), inputs+n
		}
	}
	return ids, inputs
}
