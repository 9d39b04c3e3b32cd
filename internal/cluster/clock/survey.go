package clock

import (
	"slices"
	"time"
)

const (
	// askEvery is how often a member that answers is asked.
	askEvery = time.Second
	// A member that does not answer is asked after pauses that grow from minPause to maxPause. Its program may be an older one, which
	// logs each question.
	minPause = 200 * time.Millisecond
	maxPause = 10 * time.Minute
	// maxRoundTrip is the longest that an answer may take to be of use.
	maxRoundTrip = 10 * time.Second
	// maxMissed is after how many questions without an answer a member's clock is forgotten.
	maxMissed = 60
	// Patience is how long a leader waits for answers when it doubts its clock.
	Patience = time.Second
)

// Peer is another member.
type Peer struct {
	ID    uint64
	Voter bool // only voters' clocks count; a learner's is known for when it becomes one
}

type peer struct {
	Peer
	sample
	known   bool          // there is a sample
	askedAt time.Duration // of the question that the sample answers
	missed  int           // questions since
	next    time.Duration // when it is asked again
	pause   time.Duration // between questions, while it is not known
}

// Survey is what a member knows of the others' clocks. The zero value has no peers.
type Survey struct {
	peers      []peer
	origin     time.Time     // of the last reading
	leaptAt    time.Duration // when the wall clock last leapt
	doubtUntil time.Duration
}

// SetPeers says who the other members are.
func (s *Survey) SetPeers(peers []Peer) {
	s.peers = slices.DeleteFunc(s.peers, func(p peer) bool {
		return !slices.ContainsFunc(peers, func(q Peer) bool { return q.ID == p.ID })
	})
	for _, q := range peers {
		if p := s.find(q.ID); p != nil {
			p.Peer = q
		} else {
			s.peers = append(s.peers, peer{Peer: q})
		}
	}
}

func (s *Survey) find(id uint64) *peer {
	if i := slices.IndexFunc(s.peers, func(p peer) bool { return p.ID == id }); i >= 0 {
		return &s.peers[i]
	}
	return nil
}

// Observe says whether the wall clock has leapt since the last call, and then doubts it. Either it was set, or the machine has slept
// and all samples are behind by that long: only new answers tell which.
func (s *Survey) Observe(now Reading) (leapt bool) {
	origin := now.origin()
	leapt = !s.origin.IsZero() && origin.Sub(s.origin).Abs() > Tolerance
	s.origin = origin
	if leapt {
		s.leaptAt = now.Elapsed
		s.Doubt(now)
	}
	return leapt
}

// Doubt has all members asked at once, and begins the wait of Settled. A member calls it when it begins to lead.
func (s *Survey) Doubt(now Reading) {
	s.doubtUntil = now.Elapsed + Patience
	for i := range s.peers {
		s.peers[i].next, s.peers[i].pause = now.Elapsed, 0
	}
}

// Settled says whether a leader may give entries their time: a majority's clocks are known since its own last leapt, or the newest
// entry bears its own out, or it has waited long enough.
func (s *Survey) Settled(now Reading, newest time.Time) bool {
	if now.Elapsed >= s.doubtUntil || now.Wall.Sub(newest).Abs() <= Tolerance {
		return true
	}
	voters, known := 1, 1
	for _, p := range s.peers {
		if p.Voter {
			voters++
			if p.known && p.askedAt >= s.leaptAt {
				known++
			}
		}
	}
	return known > voters/2
}

// Ask calls send for each member whose turn it is; send says whether the question has left. Without inTouch this member is the one
// that is cut off, and it forgets no clock.
func (s *Survey) Ask(now Reading, inTouch bool, send func(id uint64) bool) {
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
			p.next, p.known = now.Elapsed+askEvery, p.missed <= maxMissed
		case sent:
			p.pause = min(max(3*p.pause, minPause), maxPause)
			p.next = now.Elapsed + p.pause
		}
	}
}

// AskedBy notes that a member has asked, and so is there and can answer.
func (s *Survey) AskedBy(id uint64) {
	if p := s.find(id); p != nil && !p.known {
		p.next, p.pause = 0, 0
	}
}

// Answer takes a member's wall clock, as it was at some moment between askedAt and now.
func (s *Survey) Answer(id uint64, askedAt time.Duration, wall time.Time, now Reading) {
	p := s.find(id)
	if p == nil || askedAt < p.askedAt || askedAt > now.Elapsed || now.Elapsed-askedAt > maxRoundTrip {
		return
	}
	*p = peer{Peer: p.Peer, sample: sample{wall.Add(-now.Elapsed), now.Elapsed - askedAt}, known: true, askedAt: askedAt,
		next: min(p.next, askedAt+askEvery)}
}

// Verdict compares the clocks. The ledger's newest entry has the time newest.
func (s *Survey) Verdict(now Reading, newest time.Time) Verdict {
	var others []sample
	for _, p := range s.peers {
		if p.Voter && p.known {
			others = append(others, p.sample)
		}
	}
	return judge(now, others, newest)
}
