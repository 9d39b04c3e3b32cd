package client

import (
	"cmp"
	"slices"
	"time"
)

// A requestKind describes what a request needs from an endpoint.
type requestKind uint8

const (
	kindAny       requestKind = iota // concerns the node or cluster; uses the configured order
	kindWrite                        // goes to the leader's region
	kindRead                         // linearizable; any member that has a leader can serve it
	kindStaleRead                    // any member that is fresh enough can serve it
	numKinds
)

// A requestClass holds the properties of a request that affect routing.
type requestClass struct {
	Kind         requestKind
	MaxStaleness time.Duration // for kindStaleRead; 0 means no limit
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

// orderFor returns all endpoints, best first. Endpoints that tie keep their configured order,
// starting at first.
func (t *routeTable) orderFor(w requestClass, first int, now time.Time) []int {
	order := make([]int, len(t.endpoints))
	for i := range order {
		order[i] = (first + i) % len(order)
	}
	slices.SortStableFunc(order, func(a, b int) int {
		sa, sb := t.availabilityOf(a, w, now), t.availabilityOf(b, w, now)
		if w.Kind == kindAny {
			return cmp.Compare(max(sa, slow), max(sb, slow))
		}
		return cmp.Or(cmp.Compare(sa, sb), cmp.Compare(t.regionRank(a, w), t.regionRank(b, w)), cmp.Compare(t.effectiveLatency(a, w), t.effectiveLatency(b, w)))
	})
	return order
}

func (t *routeTable) availabilityOf(at int, w requestClass, now time.Time) availability {
	switch e := &t.endpoints[at]; {
	case t.isOutdated(at):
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

func (v *endpointVitals) canServe(w requestClass) bool {
	switch {
	case w.Kind == kindAny, w.Kind == kindStaleRead && w.MaxStaleness == 0:
		return true
	case w.Kind == kindStaleRead && v.Staleness > 0:
		return v.Staleness <= w.MaxStaleness
	}
	return v.Ready
}

// regionRank ranks an endpoint's region for a request. Zero is best.
func (t *routeTable) regionRank(at int, w requestClass) int {
	region := t.endpoints[at].Region
	place := slices.Index(t.preferred, region)
	if place < 0 {
		place = len(t.preferred)
	}
	switch {
	case w.Kind == kindAny, w.Kind == kindWrite && region == t.leaderRegion:
		return 0
	case w.Kind == kindWrite:
		return 1 + place
	}
	return place
}

// effectiveLatency returns an endpoint's round trip, with a discount for two endpoints. The leader
// is favored because it saves a write one hop. The endpoint that served the last read is favored
// because stale reads that alternate between nodes could go back in time.
func (t *routeTable) effectiveLatency(at int, w requestClass) time.Duration {
	e := &t.endpoints[at]
	if w.Kind == kindWrite && e.Leads || w.Kind != kindWrite && t.current[w.Kind] == at {
		return e.RoundTrip - e.RoundTrip/5 - noise
	}
	return e.RoundTrip
}
