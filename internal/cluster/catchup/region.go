package catchup

import (
	"slices"
	"time"
)

// In a multi-region cluster, a segment is fetched from the first of these that can supply it:
//
//  1. The relay that offered the snapshot, even if it is still fetching the segment (share.go).
//  2. Another member in this region, or the object store (object.go).
//  3. One member in another region at a time, preferring a follower to the leader.

const (
	// farWindow limits the requests in flight to a member in another region. Its 7 MiB saturate 100
	// Mbit/s at round-trip times up to half a second. It is less than maxServeQueueOfPeer.
	farWindow = 28
	// farTimeout is the longest allowed gap between responses from such a member. Each timeout
	// doubles it, up to maxFarDoublings times, so that even the slowest link can deliver a chunk.
	farTimeout      = 4 * time.Second
	maxFarDoublings = 4
	// silentNeighborPause is the backoff for a same-region peer that timed out while the
	// cross-region link was idle waiting for it.
	silentNeighborPause = 15 * time.Second
	// maxRelayFailures is the number of consecutive relay failures after which other sources are
	// used.
	maxRelayFailures = 5
	// laterPause is the delay before asking a relay again for data that it is still fetching.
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

// backOff pauses a source after a failure.
func (o *source) backOff(now time.Time) {
	if !now.Before(o.notBefore) {
		o.failures++
	}
	o.notBefore = now.Add(fetchPause)
}

// timeOut pauses a source that did not respond.
func (s *Copier) timeOut(o *source, now time.Time) {
	if !now.Before(o.notBefore) {
		o.timeouts++
	}
	o.backOff(now)
	if s.crossRegion && !o.far {
		o.notBefore = now.Add(silentNeighborPause)
	}
}

// extendDeadlines is called when a remote member responds to a request. It resets the deadlines of
// the later requests to that member.
func (s *Copier) extendDeadlines(answered *chunkRequest) {
	for _, r := range s.requests {
		if r.to.far && r.to == answered.to && int64(r.id-answered.id) > 0 {
			r.deadline = s.opts.Now().Add(r.to.timeout())
		}
	}
}

// activeRelay returns the relay that offered the snapshot, or nil if no relay offered it. It also
// returns nil if the relay has failed too often.
func (s *Copier) activeRelay() *source {
	for _, o := range s.sources {
		if s.current.Relayed && o.id == s.current.From && o.failures < maxRelayFailures {
			return o
		}
	}
	return nil
}

// sourceFilter returns a predicate for the sources that may be asked for a segment. It prefers
// waiting for a busy same-region peer to using another region.
func (s *Copier) sourceFilter(c *segmentCopy, now time.Time) func(*source) bool {
	able := func(o *source) bool { return !slices.Contains(c.excluded, o.id) && !now.Before(o.notBefore) }
	if slices.ContainsFunc(s.sources, func(o *source) bool { return !o.far && able(o) }) {
		return func(o *source) bool { return !o.far && able(o) }
	}
	best := s.farSource(able)
	return func(o *source) bool { return o == best }
}

// farSource returns the best member in another region that can supply the segment, or nil.
func (s *Copier) farSource(able func(*source) bool) (best *source) {
	for _, o := range s.sources {
		if o.far && able(o) && (best == nil || o.failures < best.failures || (o.failures == best.failures && s.rankSource(o) < s.rankSource(best))) {
			best = o
		}
	}
	return best
}

// rankSource ranks a member in another region. Lower is better.
func (s *Copier) rankSource(o *source) int {
	switch {
	case o.id == s.current.From: // the leader is busy with writes
		return 2
	case o == s.manifest.from: // it retains the manifest's segments while they are being requested
		return 0
	case o.inLeaderRegion:
		return 1
	}
	return 3
}

// Withdraw cancels the fetch of an offered snapshot, unless it is complete. Received data stays on
// disk.
func (s *Copier) Withdraw() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.goal, s.withdrawn = nil, true
	wake(s.fetchWoken)
}

// isOutdated reports whether the current goal was withdrawn or the region's relay has changed.
func (s *Copier) isOutdated() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.phase == phaseIdle || s.phase == phaseStaged || s.current.repair || s.current.beyond {
		return false
	}
	return s.withdrawn || (s.goal != nil && s.goal.From != s.current.From && (s.goal.Relayed || s.current.Relayed))
}
