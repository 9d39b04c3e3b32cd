package ledger

import (
	"context"
	"sync"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// plans keeps the plan of one state and one partition, since WantedMerges is called more often than these change.
type plans struct {
	mu        sync.Mutex
	state     *manifest.State
	partition *partition
	fanIn     int
	ranges    []manifest.Range

	unsettled unsettledCache
}

// WantedMerges returns the merges of neighbouring segments that are due, the most useful first. While writes come fast, it
// takes four times CompactFanIn segments to make a merge, so that each entry is merged fewer times. What is due by
// CompactFanIn alone is merged when writes have slowed down.
func (l *Ledger) WantedMerges() []Want {
	if l.opts.CompactFanIn < 0 || l.absent.Load() {
		return nil
	}
	p, state, limits := l.partition.Load(), l.peek().state, l.planLimits()
	if l.pace.Fast(l.opts.Now()) {
		limits.FanIn = min(busyFanIn*limits.FanIn, limits.MaxFanIn)
	}
	c := &l.plans
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state != state || c.partition != p || c.fanIn != limits.FanIn {
		c.state, c.partition, c.fanIn = state, p, limits.FanIn
		c.ranges = planCompaction(p.Parts(state), limits, manifest.MaxMerges-len(p.Merges))
	}
	return mergeWants(c.ranges)
}

func (l *Ledger) planLimits() compactionLimits {
	fanIn := l.opts.CompactFanIn
	if fanIn < 0 {
		fanIn = DefaultFanIn // for MergesLeft
	}
	fanIn = max(fanIn, 2)
	return compactionLimits{FanIn: fanIn, MaxFanIn: MaxFanIn, MaxBytes: uint64(l.opts.CompactMaxBytes),
		MaxEntries: sstable.MaxEntries}
}

// MergesLeft returns the commands of the merges that are due and not pending: those of the plan, or, with all set, those that
// leave as few segments as the limits allow.
func (l *Ledger) MergesLeft(all bool) []Want {
	p, limits, plan := l.partition.Load(), l.planLimits(), planCompaction
	if all {
		plan = planFullCompaction
	}
	return mergeWants(plan(p.Parts(l.peek().state), limits, manifest.MaxMerges-len(p.Merges)))
}

// mergeWants encodes the commands anew each time, because the log owns what was proposed.
func mergeWants(ranges []manifest.Range) (out []Want) {
	for _, r := range ranges {
		out = append(out, Want{Key: WantKey{Kind: command.KindMerge, First: r.FirstSeq, Last: r.LastSeq},
			Data: command.EncodeMerge(r)})
	}
	return out
}

// MergesDone says whether every merge that the log has decided is recorded and installed here.
func (l *Ledger) MergesDone() bool {
	p, v := l.partition.Load(), l.peek()
	if len(p.Merges) > 0 {
		return false
	}
	segments := v.state.Segments
	for _, r := range p.Recorded {
		for len(segments) > 0 && segments[0].LastSeq < r.FirstSeq {
			segments = segments[1:]
		}
		if len(segments) > 0 && segments[0].LastSeq < r.LastSeq {
			return false
		}
	}
	return true
}

// WaitMerges waits until MergesDone. It gives up with the context's error, with ErrClosed, or with the compactor's error when
// waiting does not cure that.
func (l *Ledger) WaitMerges(ctx context.Context) error {
	return l.waitFor(ctx, l.compactor.worker, l.MergesDone)
}

// CompactError is the error of the compactor's last step; nil when it went well.
func (l *Ledger) CompactError() error {
	return l.compactor.lastError()
}

// SegmentsOf returns the segments that were made by merging some of those in before, and how many of these were merged.
func (l *Ledger) SegmentsOf(before []SegmentInfo) (ids []string, merged int) {
	v := l.peek()
	for _, g := range v.state.Segments {
		n := 0
		for _, b := range before {
			if b.FirstSeq >= g.FirstSeq && b.LastSeq <= g.LastSeq {
				n++
			}
		}
		if n > 1 {
			ids, merged = append(ids, tlog.SegmentID(g.FirstSeq, g.LastSeq)), merged+n
		}
	}
	return ids, merged
}
