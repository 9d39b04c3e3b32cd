package catchup

import (
	"slices"
	"time"
)

// Where members stand in several regions, a segment comes from the first of these that can give it:
//
//	1. the relay that has offered the snapshot, even if the segment is still on its way there (share.go)
//	2. another member of this region, or the object store (object.go)
//	3. one member of another region at a time, a follower before the leader

const (
	// farWindow is how many requests to a member of another region are under way at a time: 7 MiB, which fill 100 Mbit/s up to a
	// round trip of half a second. It is less than maxServeQueueOfPeer.
	farWindow = 28
	// farTimeout is how long such a member may take from one answer to the next. Each timeout doubles it, maxFarDoublings times at
	// most, so that the slowest line gets a piece through.
	farTimeout      = 4 * time.Second
	maxFarDoublings = 4
	// silentNeighbourPause is the pause of a neighbour that did not answer, while the line to another region waited for it.
	silentNeighbourPause = 15 * time.Second
	// maxRelayFailures is how often in a row a relay may fail before others are asked.
	maxRelayFailures = 5
	// laterPause is the pause before a relay is asked again for what it is still fetching.
	laterPause = 250 * time.Millisecond
)

func (o *source) window() int {
	if o.far {
		return farWindow
	}
	return fetchWindow
}

func (o *source) timeout() time.Duration {
	if o.far {
		return farTimeout << min(o.timeouts, maxFarDoublings)
	}
	return fetchTimeout
}

// fail pauses a source that was of no use.
func (o *source) fail(now time.Time) {
	if !now.Before(o.notBefore) {
		o.failures++
	}
	o.notBefore = now.Add(fetchPause)
}

// timeOut pauses a source that has not answered.
func (s *Copier) timeOut(o *source, now time.Time) {
	if !now.Before(o.notBefore) {
		o.timeouts++
	}
	o.fail(now)
	if s.fromAfar && !o.far {
		o.notBefore = now.Add(silentNeighbourPause)
	}
}

// extendDeadlines gives new time to the requests that waited behind one which a far member has answered.
func (s *Copier) extendDeadlines(answered *pieceRequest) {
	for _, r := range s.requests {
		if r.to.far && r.to == answered.to && int64(r.id-answered.id) > 0 {
			r.deadline = s.opts.Now().Add(r.to.timeout())
		}
	}
}

// relay returns the relay that has offered the snapshot, as long as it is worth waiting for; else nil.
func (s *Copier) relay() *source {
	for _, o := range s.sources {
		if s.current.Relayed && o.id == s.current.From && o.failures < maxRelayFailures {
			return o
		}
	}
	return nil
}

// mayGive returns the test of whether a source may be asked for a segment. A busy neighbour is waited for.
func (s *Copier) mayGive(c *segmentCopy, now time.Time) func(*source) bool {
	able := func(o *source) bool { return !slices.Contains(c.excluded, o.id) && !now.Before(o.notBefore) }
	if slices.ContainsFunc(s.sources, func(o *source) bool { return !o.far && able(o) }) {
		return func(o *source) bool { return !o.far && able(o) }
	}
	best := s.farSource(able)
	return func(o *source) bool { return o == best }
}

// farSource returns the best of the able members of other regions; nil when there is none.
func (s *Copier) farSource(able func(*source) bool) (best *source) {
	for _, o := range s.sources {
		if o.far && able(o) && (best == nil || o.failures < best.failures || o.failures == best.failures && s.rank(o) < s.rank(best)) {
			best = o
		}
	}
	return best
}

// rank orders the members of other regions, the best first.
func (s *Copier) rank(o *source) int {
	switch {
	case o.id == s.current.From: // the leader has the writes to do
		return 2
	case o == s.manifest.from: // it keeps the manifest's segments while it is asked for them
		return 0
	case o.besideLeader:
		return 1
	}
	return 3
}

// Withdraw ends the fetching of a snapshot that was offered, unless it is whole. What has arrived stays on disk.
func (s *Copier) Withdraw() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.goal, s.withdrawn = nil, true
	wake(s.fetchWoken)
}

// isOutdated says whether the current goal was withdrawn, or the region has another relay by now.
func (s *Copier) isOutdated() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.phase == phaseIdle || s.phase == phaseStaged || s.current.repair || s.current.beyond {
		return false
	}
	return s.withdrawn || s.goal != nil && s.goal.From != s.current.From && (s.goal.Relayed || s.current.Relayed)
}
