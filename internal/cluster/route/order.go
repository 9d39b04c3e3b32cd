package route

import (
	"cmp"
	"slices"
	"time"
)

// A Kind describes what a request needs from an endpoint.
type Kind uint8

const (
	Any       Kind = iota // concerns the node or cluster; uses the configured order
	Write                 // goes to the leader's region
	Read                  // linearizable; any member that has a leader can serve it
	StaleRead             // any member that is fresh enough can serve it
	numKinds
)

// A Class holds the properties of a request that affect routing.
type Class struct {
	Kind         Kind
	MaxStaleness time.Duration // for StaleRead; 0 means no limit
}

// noise is the tolerance for comparing round trips. Differences of up to noise plus a fifth of the
// round trip are ignored.
const noise = 5 * time.Millisecond

// An availability ranks how likely an endpoint is to serve a request soon. Lower is better.
type availability uint8

const (
	fit availability = iota
	unmeasured
	slow
	unable
	down
	outdated
)

// OrderFor returns all endpoints, best first. Endpoints that tie keep their configured order,
// starting at first.
func (t *Table) OrderFor(w Class, first int, now time.Time) []int {
	order := make([]int, len(t.endpoints))
	for i := range order {
		order[i] = (first + i) % len(order)
	}
	slices.SortStableFunc(order, func(a, b int) int {
		sa, sb := t.availabilityOf(a, w, now), t.availabilityOf(b, w, now)
		if w.Kind == Any {
			return cmp.Compare(max(sa, slow), max(sb, slow))
		}
		return cmp.Or(cmp.Compare(sa, sb), cmp.Compare(t.regionRank(a, w), t.regionRank(b, w)), cmp.Compare(t.effectiveLatency(a, w), t.effectiveLatency(b, w)))
	})
	return order
}

func (t *Table) availabilityOf(at int, w Class, now time.Time) availability {
	switch e := &t.endpoints[at]; {
	case t.IsOutdated(at):
		return outdated
	case e.down:
		return down
	case happenedWithin(rejectionPenalty, e.rejectedAt[w.Kind], now), e.measured && !e.canServe(w):
		return unable
	case !e.measured:
		return unmeasured
	case e.RoundTrip >= e.slowThreshold():
		return slow
	}
	return fit
}

func (v *Vitals) canServe(w Class) bool {
	switch {
	case w.Kind == Any, w.Kind == StaleRead && w.MaxStaleness == 0:
		return true
	case w.Kind == StaleRead && v.Staleness > 0:
		return v.Staleness <= w.MaxStaleness
	}
	return v.Ready
}

// regionRank ranks an endpoint's region for a request. Zero is best.
func (t *Table) regionRank(at int, w Class) int {
	region := t.endpoints[at].Region
	place := slices.Index(t.preferred, region)
	if place < 0 {
		place = len(t.preferred)
	}
	switch {
	case w.Kind == Any, w.Kind == Write && region == t.leaderRegion:
		return 0
	case w.Kind == Write:
		return 1 + place
	}
	return place
}

// effectiveLatency returns an endpoint's round trip, with a discount for two endpoints. The leader
// is favored because it saves a write one hop. The endpoint that served the last read is favored
// because stale reads that alternate between nodes could go back in time.
func (t *Table) effectiveLatency(at int, w Class) time.Duration {
	e := &t.endpoints[at]
	if (w.Kind == Write && e.Leads) || (w.Kind != Write && t.current[w.Kind] == at) {
		return e.RoundTrip - e.RoundTrip/5 - noise
	}
	return e.RoundTrip
}
