package client

import "time"

const (
	// slowMargin defines when an endpoint is slow: its round trip exceeds twice its shortest round
	// trip by this margin.
	slowMargin = 200 * time.Millisecond
	// rejectionPenalty is how long an endpoint ranks low for the kind of request that it rejected.
	rejectionPenalty = 2 * time.Second
)

// endpointVitals is an endpoint's response to a probe.
type endpointVitals struct {
	RoundTrip    time.Duration
	Region       string
	Ready        bool // has a leader and has caught up
	Leads        bool
	LeaderRegion string        // empty if unknown
	Staleness    time.Duration // 0 if not reported
}

type endpoint struct {
	endpointVitals
	measured   bool          // has responded to a probe
	shortest   time.Duration // shortest round trip
	down       bool          // has failed since its last response to a probe
	missed     time.Time     // when a survey last found it slow or down
	rejectedAt [numKinds]time.Time
	generation uint64
}

// slowThreshold returns the round trip at which the endpoint is considered slow.
func (e *endpoint) slowThreshold() time.Duration {
	if !e.measured {
		return surveyTimeout
	}
	return min(surveyTimeout, 2*e.shortest+slowMargin)
}

// A routeTable ranks the endpoints of a ledger with regions. It performs no I/O: the caller sends
// the probes, reads the clock and serializes access.
//
// Endpoints are identified by their index in the configured list. Responses never add endpoints.
// Every ordering includes all endpoints, so one that seems down is tried last but is still tried.
// The generation only increases, and an endpoint that has not reported the newest generation must
// receive only probes.
type routeTable struct {
	endpoints    []endpoint
	preferred    []string // regions to read from, in order of preference
	regional     bool
	leaderRegion string
	generation   uint64
	current      [numKinds]int // the endpoint that last served each kind, or -1
	surveyed     time.Time     // when the last survey started
}

// newRouteTable returns a table for n endpoints. Reads go to the preferred regions in order, and
// then to the others.
func newRouteTable(n int, preferred []string) *routeTable {
	t := &routeTable{endpoints: make([]endpoint, n), preferred: preferred}
	for kind := range t.current {
		t.current[kind] = -1
	}
	return t
}

// recordHeaders records the region and generation in a response. Each failover increments the
// generation.
func (t *routeTable) recordHeaders(at int, region string, generation uint64) {
	t.regional = t.regional || region != "" || generation > 0
	t.endpoints[at].generation = generation
	if generation > t.generation {
		t.generation, t.leaderRegion = generation, ""
	}
}

// isOutdated reports whether an endpoint may belong to a cluster that a failover has replaced.
func (t *routeTable) isOutdated(at int) bool { return t.endpoints[at].generation < t.generation }

// recordStaleness records the staleness that a response reported.
func (t *routeTable) recordStaleness(at int, by time.Duration) { t.endpoints[at].Staleness = by }

// recordServed records a final response.
func (t *routeTable) recordServed(at int, w requestClass) { t.current[w.Kind] = at }

// recordRejection records that an endpoint is running but cannot serve this kind of request now.
func (t *routeTable) recordRejection(at int, w requestClass, now time.Time) {
	t.endpoints[at].rejectedAt[w.Kind] = now
}

// recordFailure records that an endpoint did not respond to a request.
func (t *routeTable) recordFailure(at int) { t.endpoints[at].down = true }

// happenedWithin reports whether then is set and is less than d from now.
func happenedWithin(d time.Duration, then, now time.Time) bool {
	return !then.IsZero() && now.Sub(then).Abs() < d
}
