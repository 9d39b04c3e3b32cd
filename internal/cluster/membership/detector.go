package membership

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// reportEvery is the time between two reports of a member, unless its ticks are further apart.
	reportEvery = time.Second
	// missedReports is after how many reports that did not come a member counts as silent.
	missedReports = 3
)

// Detector is what one member knows of when the others were last heard, by itself or by any other. Its time is that of the last
// Tick. The zero value knows no members. Its methods are safe for concurrent use.
type Detector struct {
	mu       sync.Mutex
	self     uint64
	term     uint64
	now      time.Duration // by the owner's monotonic clock, like all moments here
	limit    time.Duration // of silence, from which on a member is not taken for alive
	reportAt time.Duration
	members  []watched // by id, this one too
}

// watched is one member as a Detector knows it.
type watched struct {
	id, instance uint64
	since        time.Duration            // from when the Detector knows of the member
	heard        map[uint64]time.Duration // when each other member has last heard it
	missed       time.Duration            // of its silence, how much this node has ticked through as the leader of this term
	alone        time.Duration            // of that, how much without a break while another member of its region was heard

	reported time.Duration // when its last report came, which has told the next two
	version  string
	hasKeys  bool
}

// last is when anybody has last heard the member; if nobody has, since when that is so.
func (w *watched) last() (at time.Duration, ever bool) {
	at = w.since
	for _, t := range w.heard {
		if !ever || t > at {
			at, ever = t, true
		}
	}
	return at, ever
}

func (d *Detector) find(id uint64) *watched {
	for i := range d.members {
		if d.members[i].id == id {
			return &d.members[i]
		}
	}
	return nil
}

// Tick notes that one heartbeat has gone by, and says whether a report is due. What a member has missed grows by heartbeats and
// not by the clock: a leader that was paused has heard nobody, which says nothing of the others.
func (d *Detector) Tick(now, heartbeat time.Duration, st *raft.Status) (report bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.self, d.now, d.limit = st.ID, now, missedReports*max(reportEvery, heartbeat)
	d.setMembers(st.Members)
	for i := range d.members {
		w := &d.members[i]
		if w.missed += heartbeat; st.Role != raft.Leader || st.Term != d.term {
			w.missed = 0
		}
		last, _ := w.last()
		w.missed = min(w.missed, now-last)
		if w.alone = min(w.alone+heartbeat, w.missed); w.alone > 0 && !d.hearsRegion(st.Members, st.Members.Members[i].Region) {
			w.alone = 0
		}
	}
	d.term = st.Term
	if report = now >= d.reportAt; report {
		d.reportAt = now + reportEvery
	}
	return report
}

// hearsRegion says whether a member of a region has just been heard. Members that are cut off together were last heard up to a report
// apart, so the bound is well below the limit: the last of them must not vouch for the line when the first counts as silent.
func (d *Detector) hearsRegion(members raft.Membership, region string) bool {
	for i, m := range members.Members {
		if region == "" || m.Region != region {
			continue
		}
		if last, ever := d.members[i].last(); m.ID == d.self || ever && d.now-last < d.limit/2 {
			return true
		}
	}
	return false
}

// setMembers forgets who has left, and begins anew with other data under an id.
func (d *Detector) setMembers(members raft.Membership) {
	if slices.EqualFunc(d.members, members.Members, func(w watched, m raft.Member) bool { return w.id == m.ID && w.instance == m.Instance }) {
		return
	}
	next := make([]watched, 0, len(members.Members))
	for _, m := range members.Members {
		w := watched{id: m.ID, since: d.now, heard: make(map[uint64]time.Duration)}
		if old := d.find(m.ID); old != nil && (old.instance == m.Instance || old.instance == 0) {
			w = *old
		}
		w.instance = m.Instance
		maps.DeleteFunc(w.heard, func(by uint64, _ time.Duration) bool { _, stays := members.Get(by); return !stays })
		next = append(next, w)
	}
	d.members = next
}

// Hear notes that something has come from a member.
func (d *Detector) Hear(from uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if w := d.find(from); w != nil {
		w.heard[d.self], w.missed = d.now, 0
	}
}

// Take notes another member's report. That of a stranger changes nothing.
func (d *Detector) Take(from uint64, r Report) {
	d.mu.Lock()
	defer d.mu.Unlock()
	sender := d.find(from)
	if sender == nil {
		return
	}
	sender.reported, sender.version, sender.hasKeys = d.now, r.Version, r.HasKeys
	for _, c := range r.Heard {
		if w := d.find(c.ID); w != nil && w.instance == c.Instance {
			w.heard[from], w.missed = d.now-c.Ago, min(w.missed, c.Ago)
		}
	}
}

// Contacts is what this member has heard itself, for its report.
func (d *Detector) Contacts() (out []Contact) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, w := range d.members {
		if at, ok := w.heard[d.self]; ok {
			out = append(out, Contact{ID: w.id, Instance: w.instance, Ago: d.now - at})
		}
	}
	return out
}

// Liveness says how a member is heard, and which version it has told last. wall is the time of day.
func (d *Detector) Liveness(id uint64, wall time.Time) (l nodeapi.Liveness, version string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	l.State = nodeapi.Unheard
	w := d.find(id)
	if w == nil {
		return l, ""
	}
	for _, by := range d.members {
		if at, ok := w.heard[by.id]; ok && d.now-at < d.limit {
			l.HeardBy = append(l.HeardBy, by.id)
		}
	}
	last, ever := w.last()
	if id == d.self {
		last, ever = d.now, true
	}
	if l.Silence = d.now - last; ever {
		l.State, l.LastHeard = nodeapi.Alive, wall.Add(-l.Silence)
	}
	if l.Silence >= d.limit {
		l.State = nodeapi.Silent
	}
	return l, w.version
}

// Evidence is what a leader goes by when it replaces members. needsKey says that the ledger has a key which this node lacks.
func (d *Detector) Evidence(needsKey bool) Evidence {
	d.mu.Lock()
	defer d.mu.Unlock()
	e := Evidence{Term: d.term, Missed: make(map[uint64]time.Duration), Alone: make(map[uint64]time.Duration), NeedsKey: needsKey}
	for _, w := range d.members {
		if w.id != d.self && w.missed >= d.limit {
			e.Missed[w.id] = w.missed
		}
		if w.id != d.self && w.alone >= d.limit {
			e.Alone[w.id] = w.alone
		}
		if w.hasKeys && d.now-w.reported < d.limit {
			e.Holders = append(e.Holders, w.id)
		}
	}
	return e
}
