package ledger

import (
	"context"
	"sync"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// A compactionPlanner decides which compactions a leader proposes. It is safe for concurrent use.
type compactionPlanner struct {
	opts *Options
	pace compactionPace

	// The last plan and its inputs are cached, because a plan is requested more often than the
	// inputs change.
	mu        sync.Mutex
	state     *manifest.State
	partition *partition
	fanIn     int
	ranges    []manifest.Range
}

// planDue returns the compactions that are due under the current write load.
func (c *compactionPlanner) planDue(p *partition, state *manifest.State) []manifest.Range {
	limits := c.limits()
	if c.pace.shouldDefer(c.opts.Now()) {
		limits.FanIn = min(busyFanIn*limits.FanIn, limits.MaxFanIn)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state != state || c.partition != p || c.fanIn != limits.FanIn {
		c.state, c.partition, c.fanIn = state, p, limits.FanIn
		c.ranges = planCompaction(p.planSegments(state), limits, manifest.MaxMerges-len(p.compactions))
	}
	return c.ranges
}

// planRemaining returns the compactions that remain regardless of write load. If all is set, it
// plans a full compaction.
func (c *compactionPlanner) planRemaining(p *partition, state *manifest.State, all bool) []manifest.Range {
	plan := planCompaction
	if all {
		plan = planFullCompaction
	}
	return plan(p.planSegments(state), c.limits(), manifest.MaxMerges-len(p.compactions))
}

func (c *compactionPlanner) limits() compactionLimits {
	fanIn := c.opts.CompactFanIn
	if fanIn < 0 {
		fanIn = DefaultFanIn // for MergesLeft
	}
	fanIn = max(fanIn, 2)
	maxBytes := c.opts.CompactMaxBytes
	if c.opts.MaxObjectBytes != nil {
		maxBytes = min(maxBytes, c.opts.MaxObjectBytes()/5*4) // The output may compress less well than the inputs.
	}
	return compactionLimits{FanIn: fanIn, MaxFanIn: MaxFanIn, MaxBytes: uint64(maxBytes), MaxEntries: sstable.MaxEntries}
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
