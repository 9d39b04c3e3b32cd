package tier

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
)

// placement describes a segment to evict or fetch.
type placement struct {
	id        string
	bytes     uint64 // file or object size
	tailBytes uint64 // the part of bytes that stays on disk after an eviction
	reads     uint64 // within heatWindow
	firstSeq  uint64
	failures  int // consecutive failed evictions
}

func (t *Daemon) newPlacement(p *ledger.Placed, now time.Time) placement {
	reads, _ := t.heat.recentReads(p.FirstSeq, now)
	return placement{id: tlog.SegmentID(p.FirstSeq, p.LastSeq), bytes: p.Bytes, tailBytes: p.Bytes - p.DataBytes,
		reads: reads, firstSeq: p.FirstSeq}
}

// planMoves chooses the files to evict and the objects to fetch in this round. The caller must hold
// mu.
func (t *Daemon) planMoves(now time.Time) {
	placed := t.host.Ledger().Placements()
	t.heat.addReads(placed, now)
	t.evictions, t.excessBytes, t.fetches = nil, 0, nil
	var local uint64
	for i := range placed {
		if !placed[i].Cold {
			local += placed[i].Bytes
		}
	}
	limit := uint64(max(0, t.opts.MaxLocalBytes))
	switch missing := t.host.MissingBytes(); {
	case missing > 0:
		t.planRecovery(placed, missing, now)
	case t.opts.Region != nil:
		t.planRegionMoves(placed, now)
	case t.shortage() > 0:
		t.planEvictions(placed, t.shortage(), 0, now)
	case limit > 0 && local > limit:
		t.planEvictions(placed, local-limit, t.opts.MinAge, now)
	default:
		available := ^uint64(0)
		if limit > 0 {
			available = limit - local
		}
		t.planFetches(placed, min(available, t.fetchableBytes()), now)
	}
	if t.excessBytes == 0 {
		clear(t.evictionFailures)
	}
	if len(t.fetches) == 0 {
		t.recordResult(jobFetch, nil)
	}
}

// LocalPolicy returns this node's policy for which segments of a snapshot to keep locally. The node
// keeps up to localBytes of segments, where 0 means no limit. It also keeps the pinned segments,
// for which keep returns true. A fenced node keeps every segment.
func (t *Daemon) LocalPolicy() (localBytes uint64, keep func(*manifest.Segment) bool) {
	if t == nil {
		return 0, nil
	}
	keep = func(g *manifest.Segment) bool {
		return t.fenced.Load() || t.isPinned(&ledger.Placed{Segment: *g})
	}
	if t.opts.Region != nil {
		return t.regionPolicy(keep)
	}
	return uint64(max(0, t.opts.MaxLocalBytes)), keep
}

// fetchTimeout limits the fetch of one object. A partial download is kept for the next attempt.
const fetchTimeout = 10 * time.Minute

// planFetches chooses the cold segments that are pinned or read often enough to fetch, most read
// first, up to available bytes.
func (t *Daemon) planFetches(placed []ledger.Placed, available uint64, now time.Time) {
	if t.opts.FetchReads < 0 {
		return
	}
	for i := range placed {
		if p := &placed[i]; p.Cold {
			f := t.newPlacement(p, now)
			_, f.reads = t.heat.recentReads(p.FirstSeq, now)
			// A pinned segment is cold if this node adopted a compaction that had an evicted input.
			if f.reads >= uint64(t.opts.FetchReads) || t.isPinned(p) {
				t.fetches = append(t.fetches, f)
			}
		}
	}
	slices.SortFunc(t.fetches, func(a, b placement) int {
		return cmp.Or(cmp.Compare(b.reads, a.reads), cmp.Compare(a.firstSeq, b.firstSeq))
	})
	t.fetches = slices.DeleteFunc(t.fetches, func(p placement) bool {
		if p.bytes > available {
			return true
		}
		available -= p.bytes
		return false
	})
}

func (t *Daemon) nextFetch(time.Time) *task {
	if t.running[jobFetch] > 0 || len(t.fetches) == 0 {
		return nil
	}
	p := t.fetches[0]
	t.fetches = t.fetches[1:]
	return &task{jobFetch, func(ctx context.Context) { t.fetchFile(ctx, p) }}
}

// fetchFile restores a segment's file from its object.
func (t *Daemon) fetchFile(ctx context.Context, p placement) {
	limited, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	err := t.host.Ledger().Fetch(limited, p.id)
	t.mu.Lock()
	defer t.mu.Unlock()
	if errors.Is(err, ledger.ErrNoSegment) || (ctx.Err() != nil && err != nil) {
		return
	}
	t.recordResult(jobFetch, err)
	t.heat.resetCold(p.firstSeq)
	if err == nil {
		t.streaks[jobFetch] = nil
		return
	}
	t.host.Logger.Warn("failed to fetch segment file; will retry", "segment", p.id, "reads",
		p.reads, "error", err)
	if t.streaks[jobFetch].recordFailure(p.id, err) {
		t.streaks[jobFetch], t.fetches = nil, nil
	}
}
