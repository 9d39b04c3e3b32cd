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

// classifySegments replaces the verdicts with those of Options.Region for the current segments. A
// segment keeps its earlier verdict, or else gets the one that its key range implies, with or without
// an object. If the range does not decide, and the segment has an object, it searches the segment's
// keys. It searches evicted segments only during the first classifyTimeLimit.
func (j *placer) classifySegments(ctx context.Context) {
	j.mu.Lock()
	rule, known := j.opts.Region, j.verdicts
	j.mu.Unlock()
	if rule == nil {
		return
	}
	placed := j.host.Ledger().Placements()
	verdicts := make(map[manifest.Range]verdict, len(placed))
	end := j.host.Now().Add(classifyTimeLimit)
	// random start, so that a stalled object cannot use up every round
	first := int(j.randomFloat() * float64(len(placed)))
	var failed error
	for i := range placed {
		p := &placed[(first+i)%len(placed)]
		v, open := rule.classifyRange(p.MinKey, p.MaxKey)
		v = cmp.Or(known[rangeOf(p)], v)
		if v == undecided && p.Object.Exists() && ctx.Err() == nil && (!p.Cold || j.host.Now().Before(end)) {
			switch has, err := j.host.Ledger().HasPrefix(rangeOf(p), open); {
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
	j.jobs.Record(placementJob, j.host.Now(), failed)
	if failed != nil && ctx.Err() == nil {
		j.host.Logger.Warn("failed to read segment keys for regions.placement; will retry", "error", failed)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.verdicts = verdicts
}

// verdictOn returns a segment's verdict from the last classifySegments.
func (j *placer) verdictOn(p *ledger.Placed) verdict {
	return cmp.Or(j.verdicts[rangeOf(p)], undecided)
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
				if stateOf(t.placement.verdictOn(&placed[i]), placed[i].Cold) == state {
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
