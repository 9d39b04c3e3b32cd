package route

import (
	"math"
	"time"
)

// A Role is what an endpoint has last reported about the member behind it.
type Role uint8

const (
	// Unknown describes an endpoint that has not responded yet, has failed since, or reports no role.
	Unknown Role = iota
	Follower
	Leader
	// BusyLeader is a leader that is short of CPU time.
	BusyLeader
)

func (r Role) isLeader() bool { return r == Leader || r == BusyLeader }

const (
	// responsesBeforeSearch spares a program that makes only a few calls the handshakes of a search.
	responsesBeforeSearch = 4
	// searchInterval bounds the searches that find nothing, as behind load balancers.
	searchInterval = 10 * time.Second

	// averagedReads is roughly the number of reads that a member's latency reflects.
	averagedReads = 8
	// readsPerTrial is the least number of reads between two that go to a member only to measure it.
	readsPerTrial = 16
	// trialSpacing is the time between two such reads of one member, as a multiple of its latency. A slow
	// member therefore takes the same small share of a caller's time as a fast one.
	trialSpacing = 50

	// followerCost is the factor by which a follower must be faster than a leader that is not busy. A read
	// costs the cluster more at a follower. Latency alone does not show when that is worth it: if the
	// members share processors with each other or with the callers, the one without load is always faster.
	followerCost = 2
)

// Members chooses among the endpoints of a ledger without regions: the leader for a write, and the
// fastest member for a read.
//
// It chooses only an endpoint whose last response has reported a role, so no call is the first to meet a
// dead one. It also requires the cluster of the caller's home, which is the endpoint that the caller would
// use otherwise. A list can still have members of the cluster that a restore has replaced.
type Members struct {
	endpoints  []member
	responses  int // that have reported a role
	searchedAt time.Time
	reads      int // since the last trial
}

type member struct {
	role       Role
	cluster    string        // from the last response with a role; kept after a failure
	latency    time.Duration // moving average of its reads; 0 if there was none
	measuredAt time.Time     // of the last read that was sent there as a trial, or that has ended
}

// NewMembers returns the state for n endpoints that have not responded yet.
func NewMembers(n int) *Members { return &Members{endpoints: make([]member, n)} }

// RecordRole records what a response has reported. An endpoint that has failed has the role Unknown.
func (m *Members) RecordRole(at int, role Role, cluster string) {
	e := &m.endpoints[at]
	if role == Unknown || role.isLeader() != e.role.isLeader() {
		// The latency was that of another role, or from before a failure.
		*e = member{cluster: e.cluster}
	}
	e.role = role
	if role != Unknown {
		e.cluster = cluster
		m.responses = min(m.responses+1, responsesBeforeSearch)
	}
}

// RecordRead records how long a read at an endpoint has taken.
func (m *Members) RecordRead(at int, took time.Duration, now time.Time) {
	e := &m.endpoints[at]
	took = max(took, time.Microsecond)
	weight := 1.0 / averagedReads
	switch {
	case e.latency == 0:
		e.latency = took
	case took < e.latency/4:
		// The average is from a slow first read or a time that has passed, and trials are rare.
		weight = 0.5
	}

	// The average is geometric. A pause of the leader delays the reads at all members alike, and would
	// otherwise hide their difference.
	e.latency = time.Duration(float64(e.latency) * math.Pow(float64(took)/float64(e.latency), weight))
	e.measuredAt = now
}

// StartSearch returns the endpoints that the caller must probe now. These are the ones without a role, or
// all others if no endpoint is known to lead.
func (m *Members) StartSearch(home int, now time.Time) (probe []int) {
	if m.responses < responsesBeforeSearch || now.Sub(m.searchedAt) < searchInterval {
		return nil
	}

	lacksLeader := m.ChooseLeader(home) == NoEndpoint
	for at, e := range m.endpoints {
		if e.role == Unknown || (lacksLeader && at != home) {
			probe = append(probe, at)
		}
	}
	if len(probe) > 0 {
		m.searchedAt = now
	}
	return probe
}

// ChooseLeader returns the endpoint of the leader, or NoEndpoint.
func (m *Members) ChooseLeader(home int) int {
	for i := range m.endpoints {
		// Several endpoints can reach the leader, and home is the one that the user prefers.
		at := (home + i) % len(m.endpoints)
		if m.isUsable(at, home) && m.endpoints[at].role.isLeader() {
			return at
		}
	}
	return NoEndpoint
}

// ChooseReader returns the endpoint with the lowest latency, or NoEndpoint. Occasionally it returns another
// one as a trial, because a member that gets no reads could never show that it has become the fastest.
func (m *Members) ChooseReader(home int, now time.Time) int {
	fastest, trial := NoEndpoint, NoEndpoint
	for at, e := range m.endpoints {
		if m.isUsable(at, home) && e.latency > 0 && (fastest == NoEndpoint || e.cost() < m.endpoints[fastest].cost()) {
			fastest = at
		}
	}
	for at, e := range m.endpoints {
		isDue := at != fastest && m.isUsable(at, home) && now.Sub(e.measuredAt) > trialSpacing*e.latency
		if isDue && (trial == NoEndpoint || e.measuredAt.Before(m.endpoints[trial].measuredAt)) {
			trial = at
		}
	}

	m.reads++
	if trial == NoEndpoint || m.reads < readsPerTrial {
		return fastest
	}
	m.reads = 0
	m.endpoints[trial].measuredAt = now
	return trial
}

func (m *Members) isUsable(at, home int) bool {
	e := &m.endpoints[at]
	return e.role != Unknown && e.cluster == m.endpoints[home].cluster
}

func (e *member) cost() time.Duration {
	if e.role == Leader {
		return e.latency / followerCost
	}
	return e.latency
}
