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

// surveyTime is how long a round goes on looking for keys in cold segments. Later rounds see to the rest.
const surveyTime = time.Second

func rangeOf(p *ledger.Placed) manifest.Range {
	return manifest.Range{FirstSeq: p.FirstSeq, LastSeq: p.LastSeq}
}

// survey finds the verdict of Options.Region on each segment that has an object and no verdict yet. The caller does not hold mu.
func (t *Daemon) survey(ctx context.Context) {
	t.mu.Lock()
	rule, known := t.opts.Region, t.verdicts
	t.mu.Unlock()
	if rule == nil {
		return
	}
	placed := t.host.Ledger().Placed()
	verdicts := make(map[manifest.Range]verdict, len(placed))
	end := t.host.Now().Add(surveyTime)
	first := int(t.random() * float64(len(placed))) // an object that stalls does not use up the time of every round
	var failed error
	for i := range placed {
		p := &placed[(first+i)%len(placed)]
		v, open := rule.judge(p.MinKey, p.MaxKey)
		v = cmp.Or(known[rangeOf(p)], v)
		if v == undecided && p.Object.Exists() && ctx.Err() == nil && (!p.Cold || t.host.Now().Before(end)) {
			switch has, err := t.host.Ledger().HasPrefix(rangeOf(p), open); {
			case errors.Is(err, ledger.ErrNoSegment): // merged meanwhile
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
	if failed != nil && ctx.Err() == nil {
		t.host.Logger.Warn("the keys of a segment cannot be read for regions.placement; it is tried again", "error", failed)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.verdicts = verdicts
}

// verdictOn returns what the last survey found of a segment. The caller holds mu.
func (t *Daemon) verdictOn(p *ledger.Placed) verdict {
	return cmp.Or(t.verdicts[rangeOf(p)], undecided)
}

// planRegionMoves is planMoves for a node whose region has a rule. The caller holds mu.
func (t *Daemon) planRegionMoves(placed []ledger.Placed, now time.Time) {
	segments := make([]judged, len(placed))
	for i := range placed {
		p := &placed[i]
		g := judged{placement: t.placement(p, now), verdict: t.verdictOn(p), cold: p.Cold, mayGo: t.mayEvict(p)}
		if s := t.evictionFailures[g.id]; s != nil {
			g.failures = s.failures
		}
		segments[i] = g
	}
	planned, fetches := planByRule(segments, uint64(max(0, t.opts.MaxLocalBytes)), t.host.FreeBytes())
	failures := make(map[string]*failure) // without the files that are not to go any more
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

// regionPolicy is LocalPolicy for a node whose region has a rule. A manifest shows key ranges alone, so a snapshot leaves in the store
// whatever they do not prove to be kept. The next rounds fetch what is kept of that, as far as there is room.
func (t *Daemon) regionPolicy(must func(*manifest.Segment) bool) (localBytes uint64, keep func(*manifest.Segment) bool) {
	return 1, func(g *manifest.Segment) bool {
		v, _ := t.opts.Region.judge(g.MinKey, g.MaxKey)
		return must(g) || v == kept && t.opts.MaxLocalBytes <= 0
	}
}

// addRegionGauges shows how far the files are from what the rule wants.
func (m *metrics) addRegionGauges(t *Daemon) {
	for _, state := range []string{"kept", "missing", "released", "surplus", "undecided"} {
		m.set.Add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "scribe_tier_placement_segments",
			Help: "Segments by regions.placement: kept in a file, or missing one; released to the store, or surplus while the file is " +
				"still here; undecided.", ConstLabels: prometheus.Labels{"state": state}}, func() (n float64) {
			placed := t.host.Ledger().Placed()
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
