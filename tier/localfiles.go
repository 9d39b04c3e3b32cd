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

// placement is a segment whose file is to be evicted, or whose object is to be fetched.
type placement struct {
	id       string
	bytes    uint64 // of the file, or of the object
	reads    uint64 // within heatWindow
	firstSeq uint64
	failures int // evictions that have failed in a row
}

func (t *Daemon) placement(p *ledger.Placed, now time.Time) placement {
	reads, _ := t.heat.reads(p.FirstSeq, now)
	return placement{id: tlog.SegmentID(p.FirstSeq, p.LastSeq), bytes: p.Bytes, reads: reads, firstSeq: p.FirstSeq}
}

// planMoves decides which files are evicted and which objects are fetched in this round. The caller holds mu.
func (t *Daemon) planMoves(now time.Time) {
	placed := t.host.Ledger().Placed()
	t.heat.update(placed, now)
	t.evictions, t.excessBytes, t.fetches = nil, 0, nil
	var local uint64
	for i := range placed {
		if !placed[i].Cold {
			local += placed[i].Bytes
		}
	}
	limit := uint64(max(0, t.opts.MaxLocalBytes))
	switch {
	case t.opts.Region != nil:
		t.planRegionMoves(placed, now)
	case limit > 0 && local > limit:
		t.planEvictions(placed, local-limit, now)
	default:
		room := ^uint64(0)
		if limit > 0 {
			room = limit - local
		}
		t.planFetches(placed, min(room, t.host.FreeBytes()), now)
	}
	if t.excessBytes == 0 {
		clear(t.evictionFailures)
	}
	if len(t.fetches) == 0 {
		t.recordResult(jobFetch, nil)
	}
}

// LocalPolicy returns which segments of a snapshot this node would keep in files, by its own policy: localBytes of them, 0
// for all, and each segment for which keep is true, which are the pinned ones. While the archive is another cluster's that is
// every segment.
func (t *Daemon) LocalPolicy() (localBytes uint64, keep func(*manifest.Segment) bool) {
	if t == nil {
		return 0, nil
	}
	keep = func(g *manifest.Segment) bool {
		return t.fenced.Load() || t.pinned(&ledger.Placed{Segment: *g})
	}
	if t.opts.Region != nil {
		return t.regionPolicy(keep)
	}
	return uint64(max(0, t.opts.MaxLocalBytes)), keep
}

// fetchWait bounds the fetch of one object. The part that has arrived by then is kept for the next try.
const fetchWait = 10 * time.Minute

// planFetches chooses the cold segments that were read often enough to be fetched, the most read ones first, as far as there
// is room.
func (t *Daemon) planFetches(placed []ledger.Placed, room uint64, now time.Time) {
	if t.opts.FetchReads < 0 {
		return
	}
	for i := range placed {
		if p := &placed[i]; p.Cold {
			f := t.placement(p, now)
			_, f.reads = t.heat.reads(p.FirstSeq, now)
			if f.reads >= uint64(t.opts.FetchReads) {
				t.fetches = append(t.fetches, f)
			}
		}
	}
	slices.SortFunc(t.fetches, func(a, b placement) int {
		return cmp.Or(cmp.Compare(b.reads, a.reads), cmp.Compare(a.firstSeq, b.firstSeq))
	})
	t.fetches = slices.DeleteFunc(t.fetches, func(p placement) bool {
		if p.bytes > room {
			return true
		}
		room -= p.bytes
		return false
	})
}

func (t *Daemon) nextFetch(time.Time) *work {
	if t.running[jobFetch] > 0 || len(t.fetches) == 0 {
		return nil
	}
	p := t.fetches[0]
	t.fetches = t.fetches[1:]
	return &work{jobFetch, func(ctx context.Context) { t.fetch(ctx, p) }}
}

// fetch brings a segment's file back from its object.
func (t *Daemon) fetch(ctx context.Context, p placement) {
	limited, cancel := context.WithTimeout(ctx, fetchWait)
	defer cancel()
	err := t.host.Ledger().Fetch(limited, p.id)
	t.mu.Lock()
	defer t.mu.Unlock()
	if errors.Is(err, ledger.ErrNoSegment) || ctx.Err() != nil && err != nil {
		return
	}
	t.recordResult(jobFetch, err)
	t.heat.resetCold(p.firstSeq)
	if err == nil {
		t.streaks[jobFetch] = nil
		return
	}
	t.host.Logger.Warn("a segment's file cannot be fetched; it is tried again", "segment", p.id, "reads",
		p.reads, "error", err)
	if t.streaks[jobFetch].failed(p.id, err) {
		t.streaks[jobFetch], t.fetches = nil, nil
	}
}
