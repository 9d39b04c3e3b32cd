package clock

import (
	"slices"
	"time"
)

const (
	// pollInterval is the time between queries to a responsive member.
	pollInterval = time.Second
	// An unresponsive member is queried with a backoff from minPause to maxPause.
	minPause = 200 * time.Millisecond
	maxPause = 10 * time.Minute
	// maxRoundTrip is the longest round trip for which a response is used.
	maxRoundTrip = 10 * time.Second
	// maxMissed is the number of unanswered queries after which a member's clock is forgotten.
	maxMissed = 60
	// SettleTimeout is how long a leader waits for responses while its own clock is suspect.
	SettleTimeout = time.Second
)

// Peer is another member.
type Peer struct {
	ID    uint64
	Voter bool // only voters' clocks are compared; a learner's is tracked in case it is promoted
}

type peer struct {
	Peer
	sample
	known   bool          // sample is valid
	askedAt time.Duration // when the sample's query was sent
	missed  int           // unanswered queries since then
	next    time.Duration // time of the next query
	pause   time.Duration // current backoff, while there is no sample
}

// A Survey tracks the other members' clocks. The zero value has no peers.
type Survey struct {
	peers        []peer
	origin       time.Time     // origin of the last reading
	jumpedAt     time.Duration // when the wall clock last jumped
	suspectUntil time.Duration
}

// SetPeers sets the other members.
func (s *Survey) SetPeers(peers []Peer) {
	s.peers = slices.DeleteFunc(s.peers, func(p peer) bool {
		return !slices.ContainsFunc(peers, func(q Peer) bool { return q.ID == p.ID })
	})
	for _, q := range peers {
		if p := s.findPeer(q.ID); p != nil {
			p.Peer = q
		} else {
			s.peers = append(s.peers, peer{Peer: q})
		}
	}
}

func (s *Survey) findPeer(id uint64) *peer {
	if i := slices.IndexFunc(s.peers, func(p peer) bool { return p.ID == id }); i >= 0 {
		return &s.peers[i]
	}
	return nil
}

// Observe reports whether the wall clock has jumped since the last call, and if so marks the clock
// as suspect. Either the clock was set, or the machine slept and all samples lag by the length of
// the sleep. Only new responses can distinguish the two cases.
func (s *Survey) Observe(now Reading) (leapt bool) {
	origin := now.origin()
	leapt = !s.origin.IsZero() && origin.Sub(s.origin).Abs() > Tolerance
	s.origin = origin
	if leapt {
		s.jumpedAt = now.Elapsed
		s.MarkSuspect(now)
	}
	return leapt
}

// MarkSuspect schedules an immediate query to every member and starts the timeout of Settled. A
// member calls it when it becomes leader.
func (s *Survey) MarkSuspect(now Reading) {
	s.suspectUntil = now.Elapsed + SettleTimeout
	for i := range s.peers {
		s.peers[i].next, s.peers[i].pause = now.Elapsed, 0
	}
}

// Settled reports whether a leader may timestamp entries. Any one of these conditions is
// sufficient:
//   - The leader has sampled a majority of the clocks since its own clock last jumped.
//   - The newest entry's timestamp agrees with the leader's clock.
//   - The timeout has expired.
func (s *Survey) Settled(now Reading, newest time.Time) bool {
	if now.Elapsed >= s.suspectUntil || now.Wall.Sub(newest).Abs() <= Tolerance {
		return true
	}
	voters, known := 1, 1
	for _, p := range s.peers {
		if p.Voter {
			voters++
			if p.known && p.askedAt >= s.jumpedAt {
				known++
			}
		}
	}
	return known > voters/2
}

// Poll calls send for each member that should be queried now; send reports whether the query was
// sent. If inTouch is false, this member itself is partitioned, so Poll keeps the samples of silent
// peers.
func (s *Survey) Poll(now Reading, inTouch bool, send func(id uint64) bool) {
	for i := range s.peers {
		p := &s.peers[i]
		if now.Elapsed < p.next {
			continue
		}
		sent := send(p.ID)
		switch {
		case p.known:
			if inTouch {
				p.missed++
			}
			p.next, p.known = now.Elapsed+pollInterval, p.missed <= maxMissed
		case sent:
			p.pause = min(max(3*p.pause, minPause), maxPause)
			p.next = now.Elapsed + p.pause
		}
	}
}

// NoteQueryFrom records that a member sent a query, which shows that it is up and can respond.
func (s *Survey) NoteQueryFrom(id uint64) {
	if p := s.findPeer(id); p != nil && !p.known {
		p.next, p.pause = 0, 0
	}
}

// AddSample records a member's wall clock, read at some moment between askedAt and now.
func (s *Survey) AddSample(id uint64, askedAt time.Duration, wall time.Time, now Reading) {
	p := s.findPeer(id)
	if p == nil || askedAt < p.askedAt || askedAt > now.Elapsed || now.Elapsed-askedAt > maxRoundTrip {
		return
	}
	*p = peer{Peer: p.Peer, sample: sample{wall.Add(-now.Elapsed), now.Elapsed - askedAt}, known: true, askedAt: askedAt,
		next: min(p.next, askedAt+pollInterval)}
}

// Verdict compares the clocks. newest is the timestamp of the ledger's newest entry.
func (s *Survey) Verdict(now Reading, newest time.Time) Verdict {
	var others []sample
	for _, p := range s.peers {
		if p.Voter && p.known {
			others = append(others, p.sample)
		}
	}
	return compareClocks(now, others, newest)
}
