package client

import (
	"cmp"
	"slices"
	"time"
)

// requestKind is what a request needs of an endpoint.
type requestKind uint8

const (
	kindAny       requestKind = iota // it is about the node or the cluster, and keeps the user's order
	kindWrite                        // it goes to the leader's region
	kindRead                         // linearizable: any member that has a leader serves it
	kindStaleRead                    // any member that is fresh enough serves it
	kinds
)

// requestClass describes a request.
type requestClass struct {
	Kind         requestKind
	MaxStaleness time.Duration // of a StaleRead; 0 for any
}

// noise is the difference between two round trips that says nothing, beside a fifth of them.
const noise = 5 * time.Millisecond

// standing is how likely an endpoint serves a request soon, the best first.
type standing uint8

const (
	fit standing = iota
	unmeasured
	slow
	unable
	down
	outdated
)

// Order returns all endpoints, the best for a request first. Equal ones keep their order, counted from first.
func (t *routeTable) Order(w requestClass, first int, now time.Time) []int {
	order := make([]int, len(t.endpoints))
	for i := range order {
		order[i] = (first + i) % len(order)
	}
	slices.SortStableFunc(order, func(a, b int) int {
		sa, sb := t.standing(a, w, now), t.standing(b, w, now)
		if w.Kind == kindAny {
			return cmp.Compare(max(sa, slow), max(sb, slow))
		}
		return cmp.Or(cmp.Compare(sa, sb), cmp.Compare(t.rank(a, w), t.rank(b, w)), cmp.Compare(t.distance(a, w), t.distance(b, w)))
	})
	return order
}

func (t *routeTable) standing(at int, w requestClass, now time.Time) standing {
	switch e := &t.endpoints[at]; {
	case t.Outdated(at):
		return outdated
	case e.down:
		return down
	case within(refusalTime, e.refused[w.Kind], now), e.measured && !e.serves(w):
		return unable
	case !e.measured:
		return unmeasured
	case e.RoundTrip >= e.patience():
		return slow
	}
	return fit
}

func (v *endpointVitals) serves(w requestClass) bool {
	switch {
	case w.Kind == kindAny, w.Kind == kindStaleRead && w.MaxStaleness == 0:
		return true
	case w.Kind == kindStaleRead && v.Staleness > 0:
		return v.Staleness <= w.MaxStaleness
	}
	return v.Ready
}

// rank is the place of an endpoint's region among those that suit a request; 0 is the best.
func (t *routeTable) rank(at int, w requestClass) int {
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

// distance is the round trip, less a head start for the leader, which saves a write one hop, or for the endpoint that has served the last
// read: stale reads that alternate between neighbours would go back and forth in time.
func (t *routeTable) distance(at int, w requestClass) time.Duration {
	e := &t.endpoints[at]
	if w.Kind == kindWrite && e.Leads || w.Kind != kindWrite && t.current[w.Kind] == at {
		return e.RoundTrip - e.RoundTrip/5 - noise
	}
	return e.RoundTrip
}
