package regions

import (
	"cmp"
	"hash/fnv"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

const (
	// unranked is the rank of a region that is not preferred.
	unranked = math.MaxUint8
	// maxTakeoverLag is the largest lag at which a voter can take over. It is a duration because,
	// under load, a distant voter always lacks many entries.
	maxTakeoverLag = time.Second
	// In units of Options.ReturnAfter: how long an operator's choice holds, and the maximum backoff
	// between transfers.
	holdFactor    = 20
	backoffFactor = 32
)

// leaderState is the state that a leader keeps for one term.
type leaderState struct {
	term      uint64
	since     time.Duration
	last      uint64 // last log index at the start of the term
	chosen    bool   // an operator chose this leader
	followers map[uint64]follower
}

// follower is a member that has sent a note in this term.
type follower struct {
	note
	at     time.Duration // when the note arrived
	steady time.Duration // how long it has been able to take over; counted in ticks, to exclude pauses
}

func (l *leaderState) recordNote(from uint64, n note, now time.Duration) {
	f := l.followers[from]
	f.note, f.at = n, now
	if !n.fit {
		f.steady = 0
	}
	l.followers[from], l.chosen = f, l.chosen || n.chosen
}

// backoff spaces out leadership transfers. Each transfer pauses writes, so failed or short-lived
// transfers are retried less and less often.
type backoff struct{ until, pause time.Duration }

func (b *backoff) recordTransfer(now, unit time.Duration) {
	if now >= b.until+2*b.pause {
		b.pause = unit
	}
	b.pause = min(2*b.pause, backoffFactor*unit)
	b.until = now + b.pause
}

func rankOf(preferred []string, region string) uint8 {
	if i := slices.Index(preferred, region); i >= 0 {
		return uint8(min(i, unranked))
	}
	return unranked
}

func hashOf(preferred []string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(strings.Join(preferred, ",")))
	return h.Sum64()
}

// syncLeaderState resets the state for a new term and forgets removed members.
func (m *Monitor) syncLeaderState(st *raft.Status) {
	if m.lead.term != st.Term {
		m.lead = leaderState{term: st.Term, since: m.now, last: st.Last, followers: make(map[uint64]follower)}
	}
	maps.DeleteFunc(m.lead.followers, func(id uint64, _ follower) bool { _, stays := st.Members.Get(id); return !stays })
}

// canLead reports whether this member could lead. A member that reaches only the leader would lose
// the election.
func (m *Monitor) canLead(st *raft.Status, self Self) bool {
	heard := map[uint64]bool{st.ID: true}
	for _, c := range self.Heard {
		heard[c.ID] = m.isRecent(c.Ago)
	}
	return self.Healthy && !m.draining && st.Members.Tally(heard) == raft.VoteWon &&
		m.history.lagBetween(st.Applied, st.Commit, m.now).age <= maxTakeoverLag
}

// chooseTransferee returns the voter that should receive leadership now, if any.
func (m *Monitor) chooseTransferee(st *raft.Status) (to raft.Member) {
	// A voter must stay ready for a while, so that a flapping link does not move the leadership
	// back and forth. Writes pause until the transferee has caught up, so a lagging voter is not
	// ready. A lag that is only a lower bound (atLeast) may be of any size.
	for _, r := range m.survey.rows {
		if f, told := m.lead.followers[r.id]; told {
			p := peerOf(st, r.id)
			f.steady += m.heartbeat
			isWell := f.fit && m.isRecent(m.now-f.at) && p.Active && !p.Lost
			isLagging := r.lag.atLeast || r.lag.age > maxTakeoverLag
			if !isWell || isLagging {
				f.steady = 0
			}
			m.lead.followers[r.id] = f
		}
	}

	// A draining leader is giving up its leadership anyway. A transfer or a membership change in
	// progress finishes first.
	isChanging := m.draining || st.Transferee != 0 || st.MembersPending

	// held is the time for which an operator's choice of the leader still stands. The backoff grows
	// with repeated transfers, so that a leadership that keeps moving away is not brought back
	// every time.
	if isChanging || m.survey.held > 0 || m.now < m.backoff.until {
		return to
	}

	candidates := m.transferCandidates(st)
	for _, x := range candidates {
		f, wait := m.lead.followers[x.ID], m.opts.ReturnAfter
		if f.rank > m.lead.followers[candidates[0].ID].rank {
			wait *= 2 // the best region may be about to qualify, which would save an election
		}
		if m.isPreferredOverLeader(st, x) && f.steady >= wait {
			m.backoff.recordTransfer(m.now, m.opts.ReturnAfter)
			return x
		}
	}
	return to
}

// isPreferredOverLeader reports whether x is a voter in another region with a lower rank than the
// leader.
func (m *Monitor) isPreferredOverLeader(st *raft.Status, x raft.Member) bool {
	me, _ := st.Members.Get(st.ID)
	f, told := m.lead.followers[x.ID]
	return told && x.Role == raft.Voter && x.Region != me.Region && f.rank < m.own.rank
}

// transferCandidates returns the voters in preferred regions that could take over now, ordered by
// rank and then by progress.
func (m *Monitor) transferCandidates(st *raft.Status) (out []raft.Member) {
	for _, x := range st.Members.Members {
		if f := m.lead.followers[x.ID]; x.Role == raft.Voter && f.steady > 0 && f.rank != unranked {
			out = append(out, x)
		}
	}
	slices.SortStableFunc(out, func(a, b raft.Member) int {
		return cmp.Or(cmp.Compare(m.lead.followers[a.ID].rank, m.lead.followers[b.ID].rank),
			cmp.Compare(peerOf(st, b.ID).Match, peerOf(st, a.ID).Match))
	})
	return out
}

// holdRemaining returns how much longer an operator's choice keeps leadership out of a better
// region.
func (m *Monitor) holdRemaining(st *raft.Status) time.Duration {
	if !m.lead.chosen || !slices.ContainsFunc(st.Members.Members, func(x raft.Member) bool { return m.isPreferredOverLeader(st, x) }) {
		return 0
	}
	return max(0, m.lead.since+holdFactor*m.opts.ReturnAfter-m.now)
}

// Successor returns the default target of a leadership transfer, or 0 if no preferred region has an
// eligible voter.
func (m *Monitor) Successor(st *raft.Status) uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if candidates := m.transferCandidates(st); len(candidates) > 0 && m.lead.term == st.Term {
		return candidates[0].ID
	}
	return 0
}

// Drain records that this member is about to stop and must not receive leadership.
func (m *Monitor) Drain() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.draining = true
}

// NoteRequestedTransfer records that this leader started a requested transfer. The transfer of a
// draining member is not treated as an operator's choice.
func (m *Monitor) NoteRequestedTransfer(term uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.draining {
		m.askedIn = term
	}
}

// followTransfer tracks the outcome of an operator's transfer.
func (m *Monitor) followTransfer(st *raft.Status) {
	switch {
	case m.askedIn == 0 || st.Leader == 0:
	case st.Term > m.askedIn:
		m.askedIn, m.chosen = 0, st.Term
	case st.Transferee == 0:
		m.askedIn = 0
	}
}
