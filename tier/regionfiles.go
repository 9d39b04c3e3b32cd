package tier

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// classifyTimeLimit is how long one round spends searching cold segments for keys. Later rounds
// handle the rest.
const classifyTimeLimit = time.Second

func rangeOf(p *ledger.Placed) manifest.Range {
	return manifest.Range{FirstSeq: p.FirstSeq, LastSeq: p.LastSeq}
}

// classifySegments applies Options.Region to each segment that has an object but no verdict yet.
// The caller must not hold mu.
func (t *Daemon) classifySegments(ctx context.Context) {
	t.mu.Lock()
	rule, known := t.opts.Region, t.verdicts
	t.mu.Unlock()
	if rule == nil {
		return
	}
	placed := t.host.Ledger().Placements()
	verdicts := make(map[manifest.Range]verdict, len(placed))
	end := t.host.Now().Add(classifyTimeLimit)
	// random start, so that a stalled object cannot use up every round
	first := int(t.randomFloat() * float64(len(placed)))
	var failed error
	for i := range placed {
		p := &placed[(first+i)%len(placed)]
		v, open := rule.classifyRange(p.MinKey, p.MaxKey)
		v = cmp.Or(known[rangeOf(p)], v)
		if v == undecided && p.Object.Exists() && ctx.Err() == nil && (!p.Cold || t.host.Now().Before(end)) {
			switch has, err := t.host.Ledger().HasPrefix(rangeOf(p), open); {
			case errors.Is(err, ledger.ErrNoSegment): // compacted concurrently
			case err != nil:
				failed = err
			case has:
				v = kept
			default:
				v = released
			}
		}
		if v != undecided {
			verdicts[rangeOf(p)] = v
		}
	}
	t.jobs.Record(placementJob, t.host.Now(), failed)
	if failed != nil && ctx.Err() == nil {
		t.host.Logger.Warn("failed to read segment keys for regions.placement; will retry", "error", failed)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.verdicts = verdicts
}

// verdictOn returns a segment's verdict from the last classifySegments. The caller must hold mu.
func (t *Daemon) verdictOn(p *ledger.Placed) verdict {
	return cmp.Or(t.verdicts[rangeOf(p)], undecided)
}

// planRegionMoves implements planMoves for a node with a RegionRule. The caller must hold mu.
func (t *Daemon) planRegionMoves(placed []ledger.Placed, now time.Time) {
	segments := make([]classifiedSegment, len(placed))
	for i := range placed {
		p := &placed[i]
		g := classifiedSegment{placement: t.newPlacement(p, now), verdict: t.verdictOn(p), cold: p.Cold, evictable: t.canEvict(p)}
		if s := t.evictionFailures[g.id]; s != nil {
			g.failures = s.failures
		}
		segments[i] = g
	}
	planned, fetches := planByRule(segments, uint64(max(0, t.opts.MaxLocalBytes)), t.host.FreeBytes())
	failures := make(map[string]*failure) // drops files that are no longer to be evicted
	for _, e := range planned {
		t.excessBytes += e.bytes
		s := t.evictionFailures[e.id]
		if s != nil {
			failures[e.id] = s
		}
		if s == nil || !now.Before(s.until) {
			t.evictions = append(t.evictions, e)
		}
	}
	t.evictionFailures, t.fetches = failures, fetches
}

// regionPolicy implements LocalPolicy for a node with a RegionRule. A manifest has only key ranges,
// so installing a snapshot fetches a segment only if the segment's key range proves that the rule
// keeps that segment. Later rounds fetch the other kept segments, space permitting.
func (t *Daemon) regionPolicy(must func(*manifest.Segment) bool) (localBytes uint64, keep func(*manifest.Segment) bool) {
	return 1, func(g *manifest.Segment) bool {
		v, _ := t.opts.Region.classifyRange(g.MinKey, g.MaxKey)
		return must(g) || (v == kept && t.opts.MaxLocalBytes <= 0)
	}
}

// addRegionGauges adds gauges that compare the local files with the rule.
func (m *metrics) addRegionGauges(t *Daemon) {
	for _, state := range []string{"kept", "missing", "released", "surplus", "undecided"} {
		m.set.Add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "scribe_tier_placement_segments",
			Help: "Segments by regions.placement state: kept (local, as required), missing (required but " +
				"not local), released (only in the store), surplus (not required but still local) or undecided.", ConstLabels: prometheus.Labels{"state": state}}, func() (n float64) {
			placed := t.host.Ledger().Placements()
			t.mu.Lock()
			defer t.mu.Unlock()
			for i := range placed {
				if stateOf(t.verdictOn(&placed[i]), placed[i].Cold) == state {
					n++
				}
			}
			return n
		}))
	}
}

func stateOf(v verdict, cold bool) string {
	switch {
	case v == undecided:
		return "undecided"
	case v == kept && cold:
		return "missing"
	case v == kept:
		return "kept"
	case cold:
		return "released"
	}
	return "surplus"
}
