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
	// reportInterval is the time between notes or surveys, unless ticks are further apart.
	reportInterval = time.Second
	// missedReports is the number of missed reports after which the last one is stale.
	missedReports = 3
)

// Options configures a Monitor.
type Options struct {
	// Preferred lists the regions for the leader, best first. By default the leader may be
	// anywhere.
	Preferred []string
	// ReturnAfter is how long a voter in a better region must stay caught up before it receives
	// leadership. Default 30 s.
	ReturnAfter time.Duration
}

// Self is the member's own state at a tick.
type Self struct {
	Healthy    bool // its disk and state are healthy
	Heard      []membership.Contact
	Checkpoint Checkpoint
}

// Work is what the Monitor's owner must do after a tick.
type Work struct {
	Requests []Request
	Transfer raft.Member // the target of a leadership transfer; ID 0 for none
	Notices  []string    // new notices to log
}

// A Request is a payload for another member's Monitor.
type Request struct {
	To      uint64
	Payload []byte
}

// A Monitor tracks the regions on one member. Its current time is that of the last Tick. It is safe
// for concurrent use.
type Monitor struct {
	opts       Options
	heartbeat  time.Duration
	preference uint64

	mu       sync.Mutex
	now      time.Duration // the owner's monotonic time, like all times here
	history  history
	own      note          // as of the last tick
	reportAt time.Duration // when to send the next note or survey
	survey   survey        // the newest, from this member or another leader
	surveyed time.Duration // when it was created or received
	lead     leaderState
	backoff  backoff
	draining bool
	askedIn  uint64 // the term of an operator's transfer from here, until the outcome is known
	chosen   uint64 // the term that resulted from it
	log      noticeLog
}

// New returns a Monitor for a member that ticks once per heartbeat.
func New(opts Options, heartbeat time.Duration) *Monitor {
	opts.ReturnAfter = cmp.Or(opts.ReturnAfter, 30*time.Second)
	return &Monitor{opts: opts, heartbeat: heartbeat, preference: hashOf(opts.Preferred)}
}

// isRecent reports whether a periodic report of that age is still current.
func (m *Monitor) isRecent(age time.Duration) bool {
	return age < missedReports*max(reportInterval, m.heartbeat)
}

// Committed records one or more newly committed entries. The caller must omit entries replayed at
// startup, which are older.
func (m *Monitor) Committed(entries []raft.Entry, now time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.history.add(entries, now)
}

// Tick advances by one heartbeat in a cluster with regions.
func (m *Monitor) Tick(now time.Duration, st *raft.Status, self Self) (w Work) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now = now
	m.followTransfer(st)
	me, _ := st.Members.Get(st.ID)
	was := m.own
	m.own = note{term: st.Term, preference: m.preference, rank: rankOf(m.opts.Preferred, me.Region), fit: m.canLead(st, self),
		chosen: m.chosen == st.Term, checkpoint: self.Checkpoint}
	if st.Role == raft.Leader {
		m.syncLeaderState(st)
		m.updateSurvey(st)
		w.Transfer = m.chooseTransferee(st)
	}
	// A new checkpoint alone waits for the next report. Any other change is sent immediately.
	was.checkpoint = self.Checkpoint
	if now < m.reportAt && was == m.own {
		return w
	}
	m.reportAt, w.Notices = now+reportInterval, m.log.takeUnlogged(m.buildNotices(st), now)
	if st.Role == raft.Leader {
		for _, p := range st.Peers {
			w.Requests = append(w.Requests, Request{p.ID, m.survey.encode()})
		}
	} else if st.Leader != 0 {
		w.Requests = append(w.Requests, Request{st.Leader, m.own.encode()})
	}
	return w
}

// HandleRequest handles another member's request. It ignores requests from other terms or
// non-members, and returns an error for malformed ones.
func (m *Monitor) HandleRequest(from uint64, payload []byte, st *raft.Status) error {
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
		m.syncLeaderState(st)
		m.lead.recordNote(from, n, m.now)
	}
	return err
}

// updateSurvey derives the leader's next survey from the previous survey, which another leader may
// have sent.
func (m *Monitor) updateSurvey(st *raft.Status) {
	next := survey{term: st.Term, commit: max(m.history.upTo(st.Commit), m.survey.commit), held: m.holdRemaining(st)}
	for _, x := range st.Members.Members {
		r := m.rowOf(x)
		r.match, r.lag = m.lagOf(st, r, next.commit)
		r.differs = false
		if f, told := m.lead.followers[x.ID]; told {
			r.differs, r.checkpoint = !x.Role.IsNonVoting() && f.preference != m.preference, f.checkpoint
			r.checkpoint.Age += m.now - f.at
		} else if x.ID == st.ID {
			r.checkpoint = m.own.checkpoint
		}
		next.rows = append(next.rows, r)
	}
	m.survey, m.surveyed = next, m.now
}

// rowOf returns a member's row in the last survey, with the checkpoint age brought up to date. It
// returns an empty row if the survey does not list the member.
func (m *Monitor) rowOf(x raft.Member) row {
	i := slices.IndexFunc(m.survey.rows, func(r row) bool { return r.id == x.ID && r.instance == x.Instance })
	if i < 0 {
		return row{id: x.ID, instance: x.Instance, lag: lag{atLeast: true}}
	}
	r := m.survey.rows[i]
	r.checkpoint.Age += m.now - m.surveyed
	return r
}

// lagOf measures one member's lag. If the member has not advanced, the lag is carried forward from
// its last row, so it stays exact at any age and across leaders.
func (m *Monitor) lagOf(st *raft.Status, last row, commit uint64) (match uint64, l lag) {
	if last.id == st.ID {
		return commit, lag{}
	}
	p := peerOf(st, last.id)
	match = min(cmp.Or(p.Match, last.match), commit)
	switch {
	case match == last.match && last.lag.entries > 0:
		l = m.history.lagBetween(m.survey.commit, commit, m.now)
		return match, lag{entries: last.lag.entries + l.entries, bytes: last.lag.bytes + l.bytes,
			age: last.lag.age + m.now - m.surveyed, atLeast: last.lag.atLeast || l.atLeast}
	case match == 0: // it may have every entry from before this leader
		l = m.history.lagBetween(m.lead.last, commit, m.now)
		l.atLeast = true
		return 0, l
	}
	return match, m.history.lagBetween(match, commit, m.now)
}

func peerOf(st *raft.Status, id uint64) raft.PeerStatus {
	if i := slices.IndexFunc(st.Peers, func(p raft.PeerStatus) bool { return p.ID == id }); i >= 0 {
		return st.Peers[i]
	}
	return raft.PeerStatus{}
}
