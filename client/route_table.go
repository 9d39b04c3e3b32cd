package client

import "time"

const (
	// slowMargin is how much a round trip may exceed twice the endpoint's shortest before the endpoint counts as slow.
	slowMargin = 200 * time.Millisecond
	// refusalTime is how long an endpoint comes late for the kind of request that it has refused.
	refusalTime = 2 * time.Second
)

// endpointVitals are an endpoint's answer to a probe.
type endpointVitals struct {
	RoundTrip    time.Duration
	Region       string
	Ready        bool // it has a leader and has caught up
	Leads        bool
	LeaderRegion string        // empty when it knows of none
	Staleness    time.Duration // 0 when it does not say
}

type endpoint struct {
	endpointVitals
	measured   bool          // it has answered a probe
	shortest   time.Duration // of its round trips
	down       bool          // it has failed since it last answered a probe
	missed     time.Time     // when a survey last found it slow or dead
	refused    [kinds]time.Time
	generation uint64
}

// patience is the round trip from which on the endpoint is slow.
func (e *endpoint) patience() time.Duration {
	if !e.measured {
		return surveyTimeout
	}
	return min(surveyTimeout, 2*e.shortest+slowMargin)
}

// routeTable is what a client knows of its endpoints.
type routeTable struct {
	endpoints    []endpoint
	preferred    []string // regions to read from, the best first
	regional     bool
	leaderRegion string
	generation   uint64
	current      [kinds]int // the endpoint that has last served each kind; -1 for none
	surveyed     time.Time  // when the last survey began
}

// newRouteTable returns the table of n endpoints. Reads go to the preferred regions in their order, and to others after them.
func newRouteTable(n int, preferred []string) *routeTable {
	t := &routeTable{endpoints: make([]endpoint, n), preferred: preferred}
	for kind := range t.current {
		t.current[kind] = -1
	}
	return t
}

// Regional says that an answer has shown that the ledger has regions.
func (t *routeTable) Regional() bool { return t.regional }

// Heard records the region and the generation that an answer names. Each fail-over raises the generation.
func (t *routeTable) Heard(at int, region string, generation uint64) {
	t.regional = t.regional || region != "" || generation > 0
	t.endpoints[at].generation = generation
	if generation > t.generation {
		t.generation, t.leaderRegion = generation, ""
	}
}

// Outdated says that an endpoint may belong to a cluster which a fail-over has replaced.
func (t *routeTable) Outdated(at int) bool { return t.endpoints[at].generation < t.generation }

// Lags records the staleness that an answer names.
func (t *routeTable) Lags(at int, by time.Duration) { t.endpoints[at].Staleness = by }

// Served records a final answer.
func (t *routeTable) Served(at int, w requestClass) { t.current[w.Kind] = at }

// Refused records that an endpoint is there, and cannot serve such a request now.
func (t *routeTable) Refused(at int, w requestClass, now time.Time) {
	t.endpoints[at].refused[w.Kind] = now
}

// Failed records that an endpoint has not answered a request.
func (t *routeTable) Failed(at int) { t.endpoints[at].down = true }

// within says that something has happened, and less than d ago.
func within(d time.Duration, then, now time.Time) bool {
	return !then.IsZero() && now.Sub(then).Abs() < d
}
