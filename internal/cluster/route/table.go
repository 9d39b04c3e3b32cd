package route

import "time"

const (
	// slowMargin defines when an endpoint is slow: its round trip exceeds twice its shortest round
	// trip by this margin.
	slowMargin = 200 * time.Millisecond
	// rejectionPenalty is how long an endpoint ranks low for the kind of request that it rejected.
	rejectionPenalty = 2 * time.Second
)

// Vitals is an endpoint's response to a probe.
type Vitals struct {
	RoundTrip    time.Duration
	Region       string
	Ready        bool // has a leader and has caught up
	Leads        bool
	LeaderRegion string        // empty if unknown
	Staleness    time.Duration // 0 if not reported
}

type endpoint struct {
	Vitals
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
		return SurveyTimeout
	}
	return min(SurveyTimeout, 2*e.shortest+slowMargin)
}

// A Table holds what is known about each endpoint.
//
// Endpoints are identified by their index in the configured list. Responses never add endpoints.
// Every ordering includes all endpoints, so one that seems down is tried last but is still tried.
// The generation only increases until ForgetGenerations, and an endpoint that has not reported the
// newest generation must receive only probes.
type Table struct {
	endpoints    []endpoint
	preferred    []string // regions to read from, in order of preference
	regional     bool
	leaderRegion string
	generation   uint64
	current      [numKinds]int // the endpoint that last served each kind, or -1
	surveyed     time.Time     // when the last survey started
}

// NewTable returns a table for n endpoints. Reads go to the preferred regions in order, and
// then to the others.
func NewTable(n int, preferred []string) *Table {
	t := &Table{endpoints: make([]endpoint, n), preferred: preferred}
	for kind := range t.current {
		t.current[kind] = -1
	}
	return t
}

// RecordHeaders records the region and generation in a response. Each failover increments the
// generation.
func (t *Table) RecordHeaders(at int, region string, generation uint64) {
	t.regional = t.regional || region != "" || generation > 0
	t.endpoints[at].generation = generation
	if generation > t.generation {
		t.generation, t.leaderRegion = generation, ""
	}
}

// ForgetGenerations starts again after a restore, which may have returned to an earlier generation.
func (t *Table) ForgetGenerations() {
	t.generation, t.leaderRegion = 0, ""
	for at := range t.endpoints {
		t.endpoints[at].generation = 0
	}
}

// IsOutdated reports whether an endpoint may belong to a cluster that a failover has replaced.
func (t *Table) IsOutdated(at int) bool { return t.endpoints[at].generation < t.generation }

// RecordStaleness records the staleness that a response reported.
func (t *Table) RecordStaleness(at int, by time.Duration) { t.endpoints[at].Staleness = by }

// RecordServed records a final response.
func (t *Table) RecordServed(at int, w Class) { t.current[w.Kind] = at }

// RecordRejection records that an endpoint is running but cannot serve this kind of request now.
func (t *Table) RecordRejection(at int, w Class, now time.Time) {
	t.endpoints[at].rejectedAt[w.Kind] = now
}

// RecordFailure records that an endpoint did not respond to a request.
func (t *Table) RecordFailure(at int) { t.endpoints[at].down = true }

// happenedWithin reports whether then is set and is less than d from now.
func happenedWithin(d time.Duration, then, now time.Time) bool {
	return !then.IsZero() && now.Sub(then).Abs() < d
}
