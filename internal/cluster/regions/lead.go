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
	// keepsUp is the lag up to which a voter can take over. It is a time, since a far voter always lacks many entries under load.
	keepsUp = time.Second
	// In units of Options.ReturnAfter: how long an operator's choice holds, and the longest pause between two transfers.
	holdFactor    = 20
	backoffFactor = 32
)

// lead is what a leader has gathered in its term.
type lead struct {
	term      uint64
	since     time.Duration
	last      uint64 // of its log, at that time
	chosen    bool   // an operator has made it the leader
	followers map[uint64]follower
}

// follower is a member that has sent a note in this term.
type follower struct {
	note
	at     time.Duration // when the note came
	steady time.Duration // for how long it could have taken over; counted in ticks, since a paused leader sees nothing
}

func (l *lead) take(from uint64, n note, now time.Duration) {
	f := l.followers[from]
	if f.note, f.at = n, now; !n.fit {
		f.steady = 0
	}
	l.followers[from], l.chosen = f, l.chosen || n.chosen
}

// backoff spaces a member's transfers. Writes pause at each, so one that fails or does not last is repeated ever more rarely.
type backoff struct{ until, pause time.Duration }

func (b *backoff) begin(now, unit time.Duration) {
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

// enter begins a term of leading, unless it has begun, and forgets who has left.
func (m *Monitor) enter(st *raft.Status) {
	if m.lead.term != st.Term {
		m.lead = lead{term: st.Term, since: m.now, last: st.Last, followers: make(map[uint64]follower)}
	}
	maps.DeleteFunc(m.lead.followers, func(id uint64, _ follower) bool { _, stays := st.Members.Get(id); return !stays })
}

// fit says whether this member could lead. One that hears only the leader would lose the election.
func (m *Monitor) fit(st *raft.Status, self Self) bool {
	heard := map[uint64]bool{st.ID: true}
	for _, c := range self.Heard {
		heard[c.ID] = m.recent(c.Ago)
	}
	return self.Healthy && !m.draining && st.Members.Tally(heard) == raft.VoteWon &&
		m.history.between(st.Applied, st.Commit, m.now).age <= keepsUp
}

// steer returns the voter that is to get the lead now, if there is one.
func (m *Monitor) steer(st *raft.Status) (to raft.Member) {
	for _, r := range m.survey.rows {
		if f, told := m.lead.followers[r.id]; told {
			p := peerOf(st, r.id)
			f.steady += m.heartbeat
			if !f.fit || !m.recent(m.now-f.at) || !p.Active || p.Lost || r.lag.atLeast || r.lag.age > keepsUp {
				f.steady = 0
			}
			m.lead.followers[r.id] = f
		}
	}
	if m.draining || st.Transferee != 0 || st.MembersPending || m.survey.held > 0 || m.now < m.backoff.until {
		return to
	}
	candidates := m.candidates(st)
	for _, x := range candidates {
		f, wait := m.lead.followers[x.ID], m.opts.ReturnAfter
		if f.rank > m.lead.followers[candidates[0].ID].rank {
			wait *= 2 // the best region may be about to qualify, which saves an election
		}
		if m.better(st, x) && f.steady >= wait {
			m.backoff.begin(m.now, m.opts.ReturnAfter)
			return x
		}
	}
	return to
}

// better says whether a member votes in another region than the leader's, and has a lower rank.
func (m *Monitor) better(st *raft.Status, x raft.Member) bool {
	me, _ := st.Members.Get(st.ID)
	f, told := m.lead.followers[x.ID]
	return told && x.Role == raft.Voter && x.Region != me.Region && f.rank < m.own.rank
}

// candidates are the voters of preferred regions that could take over now: by rank, and then the furthest first.
func (m *Monitor) candidates(st *raft.Status) (out []raft.Member) {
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

// held is for how much longer an operator's choice keeps the lead from a better region.
func (m *Monitor) held(st *raft.Status) time.Duration {
	if !m.lead.chosen || !slices.ContainsFunc(st.Members.Members, func(x raft.Member) bool { return m.better(st, x) }) {
		return 0
	}
	return max(0, m.lead.since+holdFactor*m.opts.ReturnAfter-m.now)
}

// Successor is the voter that a leader should hand over to when none was named; 0 when no preferred region has one that could.
func (m *Monitor) Successor(st *raft.Status) uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if candidates := m.candidates(st); len(candidates) > 0 && m.lead.term == st.Term {
		return candidates[0].ID
	}
	return 0
}

// Drain notes that this member is about to stop. It is not given the lead any more.
func (m *Monitor) Drain() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.draining = true
}

// Asked notes that this leader has begun a transfer that was asked for. That of a member which drains is not an operator's choice.
func (m *Monitor) Asked(term uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.draining {
		m.askedIn = term
	}
}

// followTransfer finds out what has come of an operator's transfer.
func (m *Monitor) followTransfer(st *raft.Status) {
	switch {
	case m.askedIn == 0 || st.Leader == 0:
	case st.Term > m.askedIn:
		m.askedIn, m.chosen = 0, st.Term
	case st.Transferee == 0:
		m.askedIn = 0
	}
}
