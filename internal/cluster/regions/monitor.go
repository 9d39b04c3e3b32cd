package regions

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// tellEvery is the time between two notes or surveys, unless ticks are further apart.
	tellEvery = time.Second
	// missedTellings is after how many that did not come the last one is out of date.
	missedTellings = 3
)

// Options of New.
type Options struct {
	// Preferred are the regions in which the leader shall stand, the best first. Default: anywhere.
	Preferred []string
	// ReturnAfter is for how long a voter of a better region must have kept up before it gets the lead. Default 30 s.
	ReturnAfter time.Duration
}

// Self is how a member is at a tick.
type Self struct {
	Healthy    bool // nothing is wrong with its disk or its state
	Heard      []membership.Contact
	Checkpoint Checkpoint
}

// Work is what the owner of a Monitor has to do after a tick.
type Work struct {
	Requests []Request
	Transfer raft.Member // who is to get the lead; the ID is 0 for nobody
	Notices  []string    // that are new, for the log
}

// Request is a payload for another member's Monitor.Take.
type Request struct {
	To      uint64
	Payload []byte
}

// Monitor is what one member knows of the regions. Its time is that of the last Tick. Its methods are safe for concurrent use.
type Monitor struct {
	opts       Options
	heartbeat  time.Duration
	preference uint64

	mu       sync.Mutex
	now      time.Duration // by the owner's monotonic clock, like all moments here
	history  history
	own      note          // as of the last tick
	tellAt   time.Duration // when the next note or survey is due
	survey   survey        // the newest, of this member or of another leader
	surveyed time.Duration // when it was made, or came
	lead     lead
	backoff  backoff
	draining bool
	askedIn  uint64 // the term in which an operator's transfer began here, until its outcome is known
	chosen   uint64 // the term that came of it
	log      noticeLog
}

// New returns the Monitor of a member that ticks once in each heartbeat.
func New(opts Options, heartbeat time.Duration) *Monitor {
	opts.ReturnAfter = cmp.Or(opts.ReturnAfter, 30*time.Second)
	return &Monitor{opts: opts, heartbeat: heartbeat, preference: hashOf(opts.Preferred)}
}

// recent says whether something that comes once a second is still up to date at that age.
func (m *Monitor) recent(age time.Duration) bool {
	return age < missedTellings*max(tellEvery, m.heartbeat)
}

// Committed notes one or more entries that have just been committed. Those that a member catches up with at its start are older, and
// must be left out.
func (m *Monitor) Committed(entries []raft.Entry, now time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.history.add(entries, now)
}

// Tick notes that one heartbeat has gone by in a cluster with regions.
func (m *Monitor) Tick(now time.Duration, st *raft.Status, self Self) (w Work) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now = now
	m.followTransfer(st)
	me, _ := st.Members.Get(st.ID)
	was := m.own
	m.own = note{term: st.Term, preference: m.preference, rank: rankOf(m.opts.Preferred, me.Region), fit: m.fit(st, self),
		chosen: m.chosen == st.Term, checkpoint: self.Checkpoint}
	if st.Role == raft.Leader {
		m.enter(st)
		m.measure(st)
		w.Transfer = m.steer(st)
	}
	if was.checkpoint = self.Checkpoint; now < m.tellAt && was == m.own { // other changes are told at once
		return w
	}
	m.tellAt, w.Notices = now+tellEvery, m.log.news(m.notices(st), now)
	if st.Role == raft.Leader {
		for _, p := range st.Peers {
			w.Requests = append(w.Requests, Request{p.ID, m.survey.encode()})
		}
	} else if st.Leader != 0 {
		w.Requests = append(w.Requests, Request{st.Leader, m.own.encode()})
	}
	return w
}

// Take reads another member's request. One of another term, or of a stranger, changes nothing. An error says that it is malformed.
func (m *Monitor) Take(from uint64, payload []byte, st *raft.Status) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(payload) > 0 && payload[0] == KindSurvey {
		s, err := parseSurvey(payload)
		if err == nil && from == st.Leader && s.term == st.Term {
			m.survey, m.surveyed = s, m.now
		}
		return err
	}
	n, err := parseNote(payload)
	if _, known := st.Members.Get(from); err == nil && known && st.Role == raft.Leader && n.term == st.Term {
		m.enter(st)
		m.lead.take(from, n, m.now)
	}
	return err
}

// measure makes the leader's next survey out of the last one, which may be another leader's.
func (m *Monitor) measure(st *raft.Status) {
	next := survey{term: st.Term, commit: max(m.history.upTo(st.Commit), m.survey.commit), held: m.held(st)}
	for _, x := range st.Members.Members {
		r := m.rowOf(x)
		r.match, r.lag = m.lagOf(st, r, next.commit)
		r.differs = false
		if f, told := m.lead.followers[x.ID]; told {
			r.differs, r.checkpoint = !x.Role.Learns() && f.preference != m.preference, f.checkpoint
			r.checkpoint.Age += m.now - f.at
		} else if x.ID == st.ID {
			r.checkpoint = m.own.checkpoint
		}
		next.rows = append(next.rows, r)
	}
	m.survey, m.surveyed = next, m.now
}

// rowOf is a member's row in the last survey, with its checkpoint's age of now. Without one, nothing is known of the member.
func (m *Monitor) rowOf(x raft.Member) row {
	i := slices.IndexFunc(m.survey.rows, func(r row) bool { return r.id == x.ID && r.instance == x.Instance })
	if i < 0 {
		return row{id: x.ID, instance: x.Instance, lag: lag{atLeast: true}}
	}
	r := m.survey.rows[i]
	r.checkpoint.Age += m.now - m.surveyed
	return r
}

// lagOf measures one member. The lag of one that has not moved is carried on from its last row, so it stays exact however old it
// gets, and outlasts leaders.
func (m *Monitor) lagOf(st *raft.Status, last row, commit uint64) (match uint64, l lag) {
	if last.id == st.ID {
		return commit, lag{}
	}
	p := peerOf(st, last.id)
	match = min(cmp.Or(p.Match, last.match), commit)
	switch {
	case match == last.match && last.lag.entries > 0:
		l = m.history.between(m.survey.commit, commit, m.now)
		return match, lag{entries: last.lag.entries + l.entries, bytes: last.lag.bytes + l.bytes,
			age: last.lag.age + m.now - m.surveyed, atLeast: last.lag.atLeast || l.atLeast}
	case match == 0: // it may have all that there was before this leader
		l = m.history.between(m.lead.last, commit, m.now)
		l.atLeast = true
		return 0, l
	}
	return match, m.history.between(match, commit, m.now)
}

func peerOf(st *raft.Status, id uint64) raft.PeerStatus {
	if i := slices.IndexFunc(st.Peers, func(p raft.PeerStatus) bool { return p.ID == id }); i >= 0 {
		return st.Peers[i]
	}
	return raft.PeerStatus{}
}
